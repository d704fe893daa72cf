---
# Deploys services, waits until they are running, and fails with the reason if they do not start. A new
# revision is rolled out according to the service's `update` settings (see docs/deploy/rollouts.md), and a rollback
# counts as a failure. If a rollout is already in progress, the playbook waits for it.
#
#   warren playbook deploy-service -e @examples/web.yml
#   warren playbook deploy-service -e @examples/web.yml --check --diff    # show the plan
#   warren playbook deploy-service -e deploy_src=examples/declaration     # apply a directory
#
# Variables (set them as extra variables, in an AWX survey or in the inventory):
#   service              one service manifest, with the options of warren.core.warren_service
#   services             several manifests, as a list or a mapping by name; can be combined with `service`
#   routes               standalone routes, with the options of warren.core.warren_route
#   imports              services of peered clusters, with the options of warren.core.warren_import
#   admission_policies   admission policies, with the keys in docs/extend/admission.md
#   custom_resource_definitions  kinds, with the options of warren.core.warren_custom_resource_definition
#   custom_resources     objects of such kinds, each with kind, name and spec
#   compose              Compose files of one application; resources that they no longer define are removed
#   without_docker_socket  leave out the services in `compose` that only watch Docker, and run the others without
#                        its socket (default: false)
#   deploy_src           manifest file or directory, or a list of them; see docs/deploy/declarations.md
#   deploy_owner         owner of the declaration (default: none)
#   deploy_take_over     transfer resources that have another owner to this one (default: false)
#   deploy_prune         remove the resources of deploy_owner that are no longer declared (default: false)
#   deploy_prune_keys    reset the keys that deploy_owner declared earlier and now omits (default: false)
#   deploy_forget_keys   keep the values of such keys, and stop reporting them (default: false)
#   deploy_update        mapping to merge into `update` of each manifest in `service` and `services`, for this
#                        rollout only, such as {strategy: canary, …}
#   deploy_build_force   build the images that have `build` even if their sources are unchanged (default: false)
#   deploy_build_pull    like deploy_build_force, and pull newer base images (default: false)
#   deploy_wait          wait until the services are running (default: true)
#   deploy_wait_timeout  seconds to wait before failing (default: 300)
#   warren_fail_on_exposure  refuse a change that makes something reachable or readable (default: false)
#   warren_context       context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                        inventory's warren_cluster_name, then the current context)
#
# The other sections of a declaration, such as `secrets`, `configs` and `volumes`, are applied if they are extra
# variables, as with -e @FILE.
#
# Later jobs in an AWX workflow receive rollout_id (of the first service that has a rollout) and rollout_ids
# (by service), even if waiting failed.
#
# The cluster address and the credentials come from WARREN_ENDPOINTS with WARREN_CA_CERT, WARREN_CLIENT_CERT
# and WARREN_CLIENT_KEY, or from a context in ~/.config/warren.
- name: Deploy services
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    deploy_answers: >-
      {{ lookup('warren.core.answers', service={}, services=[], routes=[], imports=[], compose=[],
                admission_policies=[], custom_resource_definitions=[], custom_resources=[],
                deploy_src=[], without_docker_socket=false, deploy_take_over=false,
                deploy_prune=false, deploy_prune_keys=false, deploy_forget_keys=false,
                deploy_build_force=false, deploy_build_pull=false,
                deploy_update={}, deploy_wait=true, deploy_wait_timeout=300) }}
    deploy_given: >-
      {{ deploy_answers.services + ([deploy_answers.service] if deploy_answers.service else []) }}
    deploy_manifests: >-
      {{ deploy_given | map('combine', {'update_override': deploy_answers.deploy_update}, recursive=true) | list
         if deploy_answers.deploy_update else deploy_given }}
    deploy_rollouts: "{{ deploy_result.services | rejectattr('rollout_id', 'equalto', '') }}"
    deploy_rollout_ids: "{{ deploy_rollouts | map(attribute='rollout_id') }}"
    deploy_wait_failed: "{{ deploy_result.error | default('') == 'WaitFailed' }}"
    deploy_log_lines: >-
      {{ deploy_result.logs | default([]) | subelements('lines') | map(attribute='0.name')
         | zip(deploy_result.logs | default([]) | map(attribute='lines') | flatten) | map('join', ' | ') | list }}
  tasks:
    - name: Require manifests that deploy_update applies to
      ansible.builtin.fail:
        msg: >-
          deploy_update applies only to service and services; for Compose files, use canary-service.yml or
          blue-green-service.yml, or set update in x-warren
      when: deploy_answers.deploy_update | length > 0 and deploy_given | length == 0

    - name: Apply the manifests
      warren.core.warren_apply:
        src: "{{ deploy_answers.deploy_src }}"
        services: "{{ deploy_manifests }}"
        routes: "{{ deploy_answers.routes }}"
        imports: "{{ deploy_answers.imports }}"
        admission_policies: "{{ deploy_answers.admission_policies }}"
        custom_resource_definitions: "{{ deploy_answers.custom_resource_definitions }}"
        custom_resources: "{{ deploy_answers.custom_resources }}"
        sections: "{{ lookup('warren.core.sections', *deploy_answers) }}"
        compose: "{{ deploy_answers.compose }}"
        without_docker_socket: "{{ deploy_answers.without_docker_socket }}"
        owner: "{{ deploy_owner | default(omit, true) }}"
        take_over: "{{ deploy_answers.deploy_take_over }}"
        prune: "{{ deploy_answers.deploy_prune or deploy_answers.compose | length > 0 }}"
        prune_keys: "{{ deploy_answers.deploy_prune_keys }}"
        forget_keys: "{{ deploy_answers.deploy_forget_keys }}"
        build_force: "{{ deploy_answers.deploy_build_force }}"
        build_pull: "{{ deploy_answers.deploy_build_pull }}"
        wait: "{{ deploy_answers.deploy_wait }}"
        wait_timeout: "{{ deploy_answers.deploy_wait_timeout }}"
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
      register: deploy_result
      # A later task reports a failed wait. Here, the reason would be hidden among hundreds of lines of results.
      failed_when: deploy_result is failed and not deploy_wait_failed

    - name: Pass the rollout IDs to later workflow jobs
      ansible.builtin.set_stats:
        data:
          rollout_id: "{{ deploy_rollout_ids | first | default('') }}"
          rollout_ids: >-
            {{ dict(deploy_rollouts | map(attribute='service.name') | zip(deploy_rollout_ids)) }}
      when: deploy_result.services is defined

    - name: Report why the deployment failed
      ansible.builtin.fail:
        msg: "{{ ([deploy_result.msg] + deploy_log_lines) | join('\n') }}"
      when: deploy_wait_failed

    - name: Show the deployment summary
      ansible.builtin.debug:
        msg: "{{ deploy_result.summary }}"
