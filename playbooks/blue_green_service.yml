---
# Starts a full set of new tasks next to the old ones, tests it, and then switches all traffic to it on every
# node at the same time. The old tasks keep running for a grace period, which allows an instant rollback.
#
#   warren playbook blue-green-service -e @examples/blue-green.yml
#   warren playbook blue-green-service -e @examples/blue-green.yml --check --diff    # show the plan
#   warren playbook rollback -e service_name=web                                     # roll back
#
# Variables (set them as extra variables or in an AWX survey):
#   service                      service manifest, with the options of warren.core.warren_service. The strategy
#                                applies to this rollout only; the rest of `update` is kept
#   compose                      Compose files to deploy instead of `service`, as with deploy-service.yml
#   service_name                 the service in `compose` that gets the strategy (default: the only one that changes)
#   without_docker_socket        as for deploy-service.yml (default: false)
#   blue_green_smoke             smoke test that the new tasks must pass, such as {http: {path: /ready}}
#   blue_green_grace_period      how long the old tasks keep running (default: 1m)
#   blue_green_checks            Ansible task file that tests the new tasks before they get traffic, relative to
#                                the working directory. A failure aborts the rollout. The file can use
#                                blue_green_rollout_id and blue_green_addresses (the cluster-internal addresses
#                                of the new tasks)
#   blue_green_promote           if false, leave the rollout waiting for promote.yml (default: true)
#   blue_green_wait_timeout      seconds to wait for the new tasks to be ready (default: 600)
#   blue_green_promote_deadline  time after which the cluster aborts a rollout that was not promoted, for
#                                example because this run was killed; 0s means never (default: 1h)
#   warren_context               context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                                inventory's warren_cluster_name, then the current context)
#
# The sections of a declaration that are extra variables, such as `secrets` in -e @FILE, are applied too.
#
# Later jobs in an AWX workflow receive rollout_id.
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

- name: Deploy a service with the blue/green strategy
  hosts: localhost:warren_keeper
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    blue_green_answers: >-
      {{ lookup('warren.core.answers', blue_green_smoke={}, blue_green_grace_period='',
                blue_green_checks='', blue_green_promote=true, blue_green_wait_timeout=600,
                blue_green_promote_deadline='1h') }}
    blue_green_tried: "{{ blue_green_answers.blue_green_checks | length > 0 }}"
    blue_green_goes_on: "{{ blue_green_answers.blue_green_promote }}"
    blue_green_update: >-
      {{ {'strategy': 'blue_green', 'auto_promote': blue_green_goes_on and not blue_green_tried}
         | combine({'promote_deadline': blue_green_answers.blue_green_promote_deadline}
                   if blue_green_goes_on and blue_green_tried else {})
         | combine({'smoke': blue_green_answers.blue_green_smoke}
                   if blue_green_answers.blue_green_smoke else {})
         | combine({'grace_period': blue_green_answers.blue_green_grace_period}
                   if blue_green_answers.blue_green_grace_period else {}) }}
    selected_from: >-
      {{ lookup('warren.core.answers', service={}, compose=[], service_name='', without_docker_socket=false) }}
    blue_green_override: "{{ selected_from.service.update_override | default({}) | combine(blue_green_update, recursive=true) }}"
    blue_green_service: "{{ hostvars['localhost'].selected_service | default('') }}"
    blue_green_found: >-
      {{ (hostvars['localhost'].blue_green_result | default({})).services | default([])
         | selectattr('service.name', 'equalto', blue_green_service) | first | default({}) }}
    blue_green_summary: >-
      {{ blue_green_result.summary | reject('match', blue_green_service ~ ': ') | list + [blue_green_promoted.summary]
         if blue_green_promoted.summary is defined else blue_green_result.summary }}
    blue_green_rollout_id: "{{ blue_green_found.rollout_id | default('') }}"
    blue_green_addresses: >-
      {{ blue_green_found.tasks | selectattr('revision', 'equalto', blue_green_found.rollout.to_revision)
         | map(attribute='address') | reject('equalto', '') | list }}
    blue_green_failed: "{{ ansible_failed_result.results | default([ansible_failed_result]) }}"
    blue_green_why: >-
      {{ blue_green_failed | selectattr('failed', 'defined') | selectattr('failed') | map(attribute='msg')
         | first | default('a check of the new tasks failed') }}
    blue_green_waits: >-
      {{ blue_green_rollout_id | length > 0 and not ansible_check_mode
         and blue_green_found.rollout.state == 'waiting' }}
  module_defaults:
    group/warren.core.warren:
      context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
  tasks:
    - name: Select the service to roll out
      ansible.builtin.include_tasks: tasks/select_service.yml
      when: inventory_hostname == 'localhost'

    - name: Deploy and test the new tasks, and abort on failure
      when: inventory_hostname == 'localhost'
      block:
        - name: Validate blue_green_checks
          ansible.builtin.include_tasks: tasks/check_task_file.yml
          vars:
            task_file: "{{ blue_green_answers.blue_green_checks }}"
            task_file_variable: blue_green_checks
          when: task_file | length > 0

        - name: Start the new tasks
          warren.core.warren_apply:
            services: "{{ [selected_from.service] if selected_from.service else [] }}"
            sections: "{{ lookup('warren.core.sections') }}"
            compose: "{{ selected_from.compose }}"
            without_docker_socket: "{{ selected_from.without_docker_socket }}"
            prune: "{{ selected_from.compose | length > 0 }}"
            update_overrides: "{{ {blue_green_service: blue_green_override} }}"
            wait_timeout: "{{ blue_green_answers.blue_green_wait_timeout }}"
          vars: {ansible_connection: warren.core.control_node}
          register: blue_green_result

        - name: Run the tasks in blue_green_checks
          ansible.builtin.include_tasks: "{{ blue_green_answers.blue_green_checks | realpath }}"
          when:
            - blue_green_tried
            - blue_green_waits

        - name: Switch traffic to the new tasks
          warren.core.warren_rollout:
            service: "{{ blue_green_service }}"
            rollout_id: "{{ blue_green_rollout_id }}"
            state: promoted
            wait_timeout: "{{ blue_green_answers.blue_green_wait_timeout }}"
          vars: {ansible_connection: warren.core.control_node}
          register: blue_green_promoted
          when:
            - blue_green_goes_on
            - blue_green_waits
      rescue:
        - name: Record that the failure is being handled
          ansible.builtin.set_fact:
            blue_green_rescued: true
          # Ansible's recap does not count the changes of a task that failed.
          changed_when: ansible_failed_result.changed | default(false)

        - name: Abort the rollout
          warren.core.warren_rollout:
            service: "{{ blue_green_service }}"
            rollout_id: "{{ blue_green_rollout_id }}"
            state: aborted
            reason: "{{ blue_green_why }}"
            wait_timeout: "{{ blue_green_answers.blue_green_wait_timeout }}"
          vars: {ansible_connection: warren.core.control_node}
          when: blue_green_rollout_id | length > 0

        - name: Report why the rollout failed
          ansible.builtin.fail:
            msg: "{{ blue_green_why }}"

    - name: Abort the rollout if a check could not reach its host
      warren.core.warren_rollout:
        service: "{{ blue_green_service }}"
        rollout_id: "{{ blue_green_rollout_id }}"
        state: aborted
        reason: a host used by the checks was unreachable
        wait_timeout: "{{ blue_green_answers.blue_green_wait_timeout }}"
      vars: {ansible_connection: warren.core.control_node}
      when:
        - inventory_hostname == 'warren_keeper'
        - "'localhost' not in ansible_play_hosts"
        - hostvars['localhost'].blue_green_rescued is not defined
        - blue_green_rollout_id | length > 0

    - name: Pass the rollout ID to later workflow jobs
      ansible.builtin.set_stats:
        data:
          rollout_id: "{{ blue_green_rollout_id }}"
      when: inventory_hostname == 'localhost'

    - name: Show the deployment summary
      ansible.builtin.debug:
        msg: "{{ blue_green_summary }}"
      when: inventory_hostname == 'localhost'
