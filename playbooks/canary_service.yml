---
# Sends a growing share of traffic to a new revision of a service, runs your analysis tasks at each step, and
# then replaces the remaining tasks. If the analysis fails, the service is rolled back.
#
#   warren playbook canary-service -e @examples/canary.yml
#   warren playbook canary-service -e @examples/canary.yml --check --diff    # show the plan
#
# Variables (set them as extra variables or in an AWX survey):
#   service                  service manifest, with the options of warren.core.warren_service. The strategy and
#                            the steps apply to this rollout only; the rest of `update` is kept
#   compose                  Compose files to deploy instead of `service`, as with deploy-service.yml
#   service_name             the service in `compose` that gets the strategy (default: the only one that changes)
#   without_docker_socket    as for deploy-service.yml (default: false)
#   canary_weights           percentage of traffic at each step (default: [10, 50])
#   canary_soak              seconds to wait at each step before the analysis (default: 0)
#   canary_url               URL that must return status 200 at each step
#   canary_requests          number of requests to send to canary_url (default: 20)
#   canary_analysis          Ansible task file that analyzes each step, relative to the working directory. A
#                            failure aborts the rollout. The file can use canary_step (starting at 1),
#                            canary_weight and canary_rollout_id
#   canary_wait_timeout      seconds to wait for each step to be ready (default: 600)
#   canary_promote_deadline  time after which the cluster aborts the rollout if a step was not promoted, for
#                            example because this run was killed; 0s means never (default: 1h)
#   warren_context           context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                            inventory's warren_cluster_name, then the current context)
#
# The sections of a declaration that are extra variables, such as `secrets` in -e @FILE, are applied too.
#
# If a rollout is already in progress, the playbook resumes it at the current step. Later jobs in an AWX
# workflow receive rollout_id.
- name: Add a helper host that can abort the rollout
  hosts: localhost
  gather_facts: false
  vars: {ansible_connection: warren.core.control_node}
  tasks:
    # If a delegated host is unreachable, Ansible ends the play for localhost without running `rescue`. The
    # helper host stays in the play and aborts the rollout in that case.
    - name: Add the helper host to the inventory
      ansible.builtin.add_host:
        name: warren_keeper
      changed_when: false

- name: Deploy a service with the canary strategy
  hosts: localhost:warren_keeper
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    canary_answers: >-
      {{ lookup('warren.core.answers', canary_weights=[10, 50], canary_soak=0, canary_url='',
                canary_requests=20, canary_analysis='', canary_wait_timeout=600,
                canary_promote_deadline='1h') }}
    canary_update:
      strategy: canary
      promote_deadline: "{{ canary_answers.canary_promote_deadline }}"
      steps: >-
        {{ dict(canary_answers.canary_weights | product([true]))
           | dict2items(key_name='weight', value_name='manual') }}
    selected_from: >-
      {{ lookup('warren.core.answers', service={}, compose=[], service_name='', without_docker_socket=false) }}
    canary_override: "{{ selected_from.service.update_override | default({}) | combine(canary_update, recursive=true) }}"
    canary_service: "{{ hostvars['localhost'].selected_service | default('') }}"
    canary_found: >-
      {{ (hostvars['localhost'].canary_result | default({})).services | default([])
         | selectattr('service.name', 'equalto', canary_service) | first | default({}) }}
    canary_summary: >-
      {{ canary_result.summary | reject('match', canary_service ~ ': ') | list + [canary_promoted.summary]
         if canary_promoted.summary is defined else canary_result.summary }}
    canary_rollout_id: "{{ canary_found.rollout_id | default('') }}"
    canary_failed: "{{ ansible_failed_result.results | default([ansible_failed_result]) }}"
    canary_why: >-
      {{ canary_failed | selectattr('failed', 'defined') | selectattr('failed') | map(attribute='msg')
         | first | default('an analysis task failed') }}
    canary_waits: >-
      {{ canary_rollout_id | length > 0 and not ansible_check_mode
         and canary_found.rollout.strategy == 'canary' and canary_found.rollout.state == 'waiting' }}
  module_defaults:
    group/warren.core.warren:
      context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
  tasks:
    - name: Select the service to roll out
      ansible.builtin.include_tasks: tasks/select_service.yml
      when: inventory_hostname == 'localhost'

    - name: Deploy and analyze the new revision, and abort on failure
      when: inventory_hostname == 'localhost'
      block:
        - name: Validate canary_analysis
          ansible.builtin.include_tasks: tasks/check_task_file.yml
          vars:
            task_file: "{{ canary_answers.canary_analysis }}"
            task_file_variable: canary_analysis
          when: task_file | length > 0

        - name: Start the canary tasks with the first traffic weight
          warren.core.warren_apply:
            services: "{{ [selected_from.service] if selected_from.service else [] }}"
            sections: "{{ lookup('warren.core.sections') }}"
            compose: "{{ selected_from.compose }}"
            without_docker_socket: "{{ selected_from.without_docker_socket }}"
            prune: "{{ selected_from.compose | length > 0 }}"
            update_overrides: "{{ {canary_service: canary_override} }}"
            wait_timeout: "{{ canary_answers.canary_wait_timeout }}"
          vars: {ansible_connection: warren.core.control_node}
          register: canary_result

        - name: Analyze and promote each step
          ansible.builtin.include_tasks: tasks/canary_step.yml
          loop: "{{ range(canary_found.rollout.step, canary_found.rollout.steps | length + 1) | list }}"
          loop_control: {loop_var: canary_step}
          when: canary_waits
      rescue:
        - name: Record that the failure is being handled
          ansible.builtin.set_fact:
            canary_rescued: true
          # Ansible's recap does not count the changes of a task that failed.
          changed_when: ansible_failed_result.changed | default(false)

        - name: Abort the rollout and restore the previous revision
          warren.core.warren_rollout:
            service: "{{ canary_service }}"
            rollout_id: "{{ canary_rollout_id }}"
            state: aborted
            reason: "{{ canary_why }}"
            wait_timeout: "{{ canary_answers.canary_wait_timeout }}"
          vars: {ansible_connection: warren.core.control_node}
          when: canary_rollout_id | length > 0

        - name: Report why the rollout failed
          ansible.builtin.fail:
            msg: "{{ canary_why }}"

    - name: Abort the rollout if the analysis could not reach its host
      warren.core.warren_rollout:
        service: "{{ canary_service }}"
        rollout_id: "{{ canary_rollout_id }}"
        state: aborted
        reason: a host used by the checks was unreachable
        wait_timeout: "{{ canary_answers.canary_wait_timeout }}"
      vars: {ansible_connection: warren.core.control_node}
      when:
        - inventory_hostname == 'warren_keeper'
        - "'localhost' not in ansible_play_hosts"
        - hostvars['localhost'].canary_rescued is not defined
        - canary_rollout_id | length > 0

    - name: Pass the rollout ID to later workflow jobs
      ansible.builtin.set_stats:
        data:
          rollout_id: "{{ canary_rollout_id }}"
      when: inventory_hostname == 'localhost'

    - name: Show the deployment summary
      ansible.builtin.debug:
        msg: "{{ canary_summary }}"
      when: inventory_hostname == 'localhost'
