---
# Starts the whole new set of a service beside the old one, tries it, and then gives it all traffic
# at once, on every node. The old set is kept for a while, for a way back in an instant.
#
#   ansible-playbook blue-green-service.yml -e @examples/blue-green.yml
#   ansible-playbook blue-green-service.yml -e @examples/blue-green.yml --check --diff     # the plan
#   ansible-playbook rollback.yml -e service_name=web                                       # back
#
# Variables (all may be extra variables or an AWX survey):
#   service                   the service's manifest: the options of warren.core.warren_service. The
#                             strategy applies to this rollout only; the rest of `update` is kept
#   blue_green_smoke          check that the new set must pass: {http: {path: /ready}}
#   blue_green_grace_period   how long the old set is kept ("1m")
#   blue_green_checks         file with ordinary Ansible tasks that try the new set before it gets
#                             traffic; a task that fails takes it away. Relative to the working
#                             directory. Tasks there know blue_green_rollout_id and
#                             blue_green_addresses, those of the new tasks inside the cluster
#   blue_green_promote        false: leave it waiting, for promote.yml (true)
#   blue_green_wait_timeout   seconds that the new set may take to be ready (600)
#   blue_green_promote_deadline   the cluster takes the new set away when it was not tried for so long,
#                             because this job is gone ("1h"; "0s": never)
#   warren_context            name of the cluster's context (default: WARREN_ENDPOINTS or
#                             WARREN_CONTEXT, then the inventory's warren_cluster_name, then the
#                             current context)
#
# Later jobs of an AWX workflow get rollout_id.
- name: Somebody is there to take it back
  hosts: localhost
  gather_facts: false
  vars: {ansible_connection: warren.core.control_node}
  tasks:
    # A host that cannot be reached ends the play for localhost, and no rescue is made for it.
    - name: The keeper is known
      ansible.builtin.add_host:
        name: warren_keeper
      changed_when: false

- name: Deliver a service blue/green
  hosts: localhost:warren_keeper
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    blue_green_environment: >-
      {{ query('ansible.builtin.env', 'WARREN_ENDPOINTS', 'WARREN_CONTEXT') | join }}
    blue_green_context: "{{ '' if blue_green_environment else warren_cluster_name | default('') }}"
    blue_green_answers: >-
      {{ lookup('warren.core.answers', service={}, blue_green_smoke={}, blue_green_grace_period='',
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
    blue_green_manifest: >-
      {{ blue_green_answers.service | combine({'update_override': blue_green_update}, recursive=true) }}
    blue_green_found: >-
      {{ (hostvars['localhost'].blue_green_result | default({})).services | default([{}]) | first }}
    blue_green_rollout_id: "{{ blue_green_found.rollout_id | default('') }}"
    blue_green_addresses: >-
      {{ blue_green_found.tasks | selectattr('revision', 'equalto', blue_green_found.rollout.to_revision)
         | map(attribute='address') | reject('equalto', '') | list }}
    blue_green_failed: "{{ ansible_failed_result.results | default([ansible_failed_result]) }}"
    blue_green_why: >-
      {{ blue_green_failed | selectattr('failed', 'defined') | selectattr('failed') | map(attribute='msg')
         | first | default('a check of the new set failed') }}
    blue_green_waits: >-
      {{ blue_green_rollout_id | length > 0 and not ansible_check_mode
         and blue_green_found.rollout.state == 'waiting' }}
  module_defaults:
    group/warren.core.warren:
      context: "{{ warren_context | default(blue_green_context, true) | default(omit, true) }}"
  tasks:
    - name: The new set proves itself, or goes
      when: inventory_hostname == 'localhost'
      block:
        - name: Check blue_green_checks
          ansible.builtin.include_tasks: tasks/check_task_file.yml
          vars:
            task_file: "{{ blue_green_answers.blue_green_checks }}"
            task_file_variable: blue_green_checks
          when: task_file | length > 0

        - name: The new set is there
          warren.core.warren_apply:
            services: ["{{ blue_green_manifest }}"]
            wait_timeout: "{{ blue_green_answers.blue_green_wait_timeout }}"
          vars: {ansible_connection: warren.core.control_node}
          register: blue_green_result

        - name: Tasks of yours try it
          ansible.builtin.include_tasks: "{{ blue_green_answers.blue_green_checks | realpath }}"
          when:
            - blue_green_tried
            - blue_green_waits

        - name: It gets the traffic
          warren.core.warren_rollout:
            service: "{{ blue_green_answers.service.name }}"
            rollout_id: "{{ blue_green_rollout_id }}"
            state: promoted
            wait_timeout: "{{ blue_green_answers.blue_green_wait_timeout }}"
          vars: {ansible_connection: warren.core.control_node}
          when:
            - blue_green_goes_on
            - blue_green_waits
      rescue:
        - name: The keeper need not do it
          ansible.builtin.set_fact:
            blue_green_rescued: true

        - name: The new set is taken away
          warren.core.warren_rollout:
            service: "{{ blue_green_answers.service.name }}"
            rollout_id: "{{ blue_green_rollout_id }}"
            state: aborted
            reason: "{{ blue_green_why }}"
            wait_timeout: "{{ blue_green_answers.blue_green_wait_timeout }}"
          vars: {ansible_connection: warren.core.control_node}
          when: blue_green_rollout_id | length > 0

        - name: Say why
          ansible.builtin.fail:
            msg: "{{ blue_green_why }}"

    - name: The new set is taken away when a check cannot be made
      warren.core.warren_rollout:
        service: "{{ blue_green_answers.service.name }}"
        rollout_id: "{{ blue_green_rollout_id }}"
        state: aborted
        reason: a host of its checks could not be reached
        wait_timeout: "{{ blue_green_answers.blue_green_wait_timeout }}"
      vars: {ansible_connection: warren.core.control_node}
      when:
        - inventory_hostname == 'warren_keeper'
        - "'localhost' not in ansible_play_hosts"
        - hostvars['localhost'].blue_green_rescued is not defined
        - blue_green_rollout_id | length > 0

    - name: Later jobs know the rollout
      ansible.builtin.set_stats:
        data:
          rollout_id: "{{ blue_green_rollout_id }}"
      when: inventory_hostname == 'localhost'

    - name: Show what runs
      ansible.builtin.debug:
        msg: "{{ blue_green_result.summary }}"
      when: inventory_hostname == 'localhost'
