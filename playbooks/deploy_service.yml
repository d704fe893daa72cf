---
# Runs services on the cluster, waits for them, and fails with the reason when they will not run.
# A new revision comes by a rollout, as the service's `update` says; see docs/rollouts.md. One that
# is rolled back is a failure. Run again while a rollout is under way, this waits for that one.
#
#   ansible-playbook deploy-service.yml -e @examples/web.yml
#   ansible-playbook deploy-service.yml -e @examples/web.yml --check --diff     # the plan
#   ansible-playbook deploy-service.yml -e deploy_src=examples/declaration      # all that is declared there
#
# Variables (all may be extra variables, an AWX survey, or the inventory's):
#   service       one service's manifest: the options of warren.core.warren_service
#   services      several, as a list or by name; with `service` both are taken
#   routes        routes that belong to no service: the options of warren.core.warren_route
#   compose       Compose files of one application; what they have no longer is removed
#   deploy_src            files and directories with all that can be declared, see docs/declarations.md;
#                         several as a list
#   deploy_owner          whose declaration it is (default: nobody's)
#   deploy_prune          remove what deploy_owner has and declares no longer (false)
#   deploy_prune_keys     reset the keys that deploy_owner declared earlier and omits now (false)
#   deploy_forget_keys    keep the values of such keys, and stop reporting them (false)
#   deploy_update         mapping that is merged into the `update` of each of service and services,
#                         for this rollout only: {strategy: canary, …}
#   deploy_wait           wait until they run (true)
#   deploy_wait_timeout   seconds after which waiting has failed (300)
#   warren_context        name of the cluster's context (default: WARREN_ENDPOINTS or WARREN_CONTEXT,
#                         then the inventory's warren_cluster_name, then the current context)
#
# Later jobs of an AWX workflow get rollout_id, that of the first service that has one, and
# rollout_ids, by service. They get them also from a job that has waited in vain.
#
# Where the cluster is and who asks: WARREN_ENDPOINTS with WARREN_CA_CERT,
# WARREN_CLIENT_CERT, WARREN_CLIENT_KEY, or a context in ~/.config/warren.
- name: Deploy services
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    deploy_environment: >-
      {{ query('ansible.builtin.env', 'WARREN_ENDPOINTS', 'WARREN_CONTEXT') | join }}
    deploy_context: "{{ '' if deploy_environment else warren_cluster_name | default('') }}"
    deploy_answers: >-
      {{ lookup('warren.core.answers', service={}, services=[], routes=[], compose=[], deploy_src=[],
                deploy_prune=false, deploy_prune_keys=false, deploy_forget_keys=false,
                deploy_update={}, deploy_wait=true, deploy_wait_timeout=300) }}
    deploy_given: >-
      {{ deploy_answers.services + ([deploy_answers.service] if deploy_answers.service else []) }}
    deploy_manifests: >-
      {{ deploy_given | map('combine', {'update_override': deploy_answers.deploy_update}, recursive=true) | list
         if deploy_answers.deploy_update else deploy_given }}
    deploy_rollouts: "{{ deploy_result.services | rejectattr('rollout_id', 'equalto', '') }}"
    deploy_rollout_ids: "{{ deploy_rollouts | map(attribute='rollout_id') }}"
  tasks:
    - name: Services run as declared, and later jobs know the rollouts, also those that fail
      block:
        - name: Services run as declared
          warren.core.warren_apply:
            src: "{{ deploy_answers.deploy_src }}"
            services: "{{ deploy_manifests }}"
            routes: "{{ deploy_answers.routes }}"
            compose: "{{ deploy_answers.compose }}"
            owner: "{{ deploy_owner | default(omit, true) }}"
            prune: "{{ deploy_answers.deploy_prune or deploy_answers.compose | length > 0 }}"
            prune_keys: "{{ deploy_answers.deploy_prune_keys }}"
            forget_keys: "{{ deploy_answers.deploy_forget_keys }}"
            wait: "{{ deploy_answers.deploy_wait }}"
            wait_timeout: "{{ deploy_answers.deploy_wait_timeout }}"
            context: "{{ warren_context | default(deploy_context, true) | default(omit, true) }}"
          register: deploy_result
      always:
        - name: Later jobs know the rollouts
          ansible.builtin.set_stats:
            data:
              rollout_id: "{{ deploy_rollout_ids | first | default('') }}"
              rollout_ids: >-
                {{ dict(deploy_rollouts | map(attribute='service.name') | zip(deploy_rollout_ids)) }}
          when: deploy_result.services is defined

    - name: Show what runs
      ansible.builtin.debug:
        msg: "{{ deploy_result.summary }}"
