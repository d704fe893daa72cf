---
# Gives a new revision of a service a growing share of the traffic, has it judged at each share by
# tasks of yours, and then replaces the rest. When one of them fails, the service goes back.
#
#   ansible-playbook canary-service.yml -e @examples/canary.yml
#   ansible-playbook canary-service.yml -e @examples/canary.yml --check --diff     # the plan
#
# Variables (all may be extra variables or an AWX survey):
#   service               the service's manifest: the options of warren.core.warren_service. The
#                         strategy and the steps apply to this rollout only; the rest of `update` is kept
#   canary_weights        shares of the traffic, in percent, one after another ([10, 50])
#   canary_soak           seconds that each share is left alone before it is judged (0)
#   canary_url            what must answer with status 200 then, canary_requests times
#   canary_requests       (20)
#   canary_analysis       file with ordinary Ansible tasks that judge; a task that fails takes the
#                         new revision back. Relative to the working directory. Tasks there know
#                         canary_step, from 1, canary_weight and canary_rollout_id
#   canary_wait_timeout   seconds that each step may take to be ready (600)
#   canary_promote_deadline   the cluster takes the new revision back when a share was not judged for so
#                         long, because this job is gone ("1h"; "0s": never)
#   warren_context        name of the cluster's context (default: WARREN_ENDPOINTS or WARREN_CONTEXT,
#                         then the inventory's warren_cluster_name, then the current context)
#
# Run again while the rollout is under way, it goes on from the step where it is. Later jobs of an
# AWX workflow get rollout_id.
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

- name: Deliver a service by a canary
  hosts: localhost:warren_keeper
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    canary_environment: >-
      {{ query('ansible.builtin.env', 'WARREN_ENDPOINTS', 'WARREN_CONTEXT') | join }}
    canary_context: "{{ '' if canary_environment else warren_cluster_name | default('') }}"
    canary_answers: >-
      {{ lookup('warren.core.answers', service={}, canary_weights=[10, 50], canary_soak=0, canary_url='',
                canary_requests=20, canary_analysis='', canary_wait_timeout=600,
                canary_promote_deadline='1h') }}
    canary_update:
      strategy: canary
      promote_deadline: "{{ canary_answers.canary_promote_deadline }}"
      steps: >-
        {{ dict(canary_answers.canary_weights | product([true]))
           | dict2items(key_name='weight', value_name='manual') }}
    canary_manifest: >-
      {{ canary_answers.service | combine({'update_override': canary_update}, recursive=true) }}
    canary_found: >-
      {{ (hostvars['localhost'].canary_result | default({})).services | default([{}]) | first }}
    canary_rollout_id: "{{ canary_found.rollout_id | default('') }}"
    canary_failed: "{{ ansible_failed_result.results | default([ansible_failed_result]) }}"
    canary_why: >-
      {{ canary_failed | selectattr('failed', 'defined') | selectattr('failed') | map(attribute='msg')
         | first | default('a task of the analysis failed') }}
    canary_waits: >-
      {{ canary_rollout_id | length > 0 and not ansible_check_mode
         and canary_found.rollout.strategy == 'canary' and canary_found.rollout.state == 'waiting' }}
  module_defaults:
    group/warren.core.warren:
      context: "{{ warren_context | default(canary_context, true) | default(omit, true) }}"
  tasks:
    - name: The new revision proves itself, or goes
      when: inventory_hostname == 'localhost'
      block:
        - name: Check canary_analysis
          ansible.builtin.include_tasks: tasks/check_task_file.yml
          vars:
            task_file: "{{ canary_answers.canary_analysis }}"
            task_file_variable: canary_analysis
          when: task_file | length > 0

        - name: Some tasks of the new revision have their first share
          warren.core.warren_apply:
            services: ["{{ canary_manifest }}"]
            wait_timeout: "{{ canary_answers.canary_wait_timeout }}"
          vars: {ansible_connection: warren.core.control_node}
          register: canary_result

        - name: Each share is judged
          ansible.builtin.include_tasks: tasks/canary_step.yml
          loop: "{{ range(canary_found.rollout.step, canary_found.rollout.steps | length + 1) | list }}"
          loop_control: {loop_var: canary_step}
          when: canary_waits
      rescue:
        - name: The keeper need not do it
          ansible.builtin.set_fact:
            canary_rescued: true

        - name: The service goes back to its revision before
          warren.core.warren_rollout:
            service: "{{ canary_answers.service.name }}"
            rollout_id: "{{ canary_rollout_id }}"
            state: aborted
            reason: "{{ canary_why }}"
            wait_timeout: "{{ canary_answers.canary_wait_timeout }}"
          vars: {ansible_connection: warren.core.control_node}
          when: canary_rollout_id | length > 0

        - name: Say why
          ansible.builtin.fail:
            msg: "{{ canary_why }}"

    - name: The service goes back when a judge cannot be reached
      warren.core.warren_rollout:
        service: "{{ canary_answers.service.name }}"
        rollout_id: "{{ canary_rollout_id }}"
        state: aborted
        reason: a host of its checks could not be reached
        wait_timeout: "{{ canary_answers.canary_wait_timeout }}"
      vars: {ansible_connection: warren.core.control_node}
      when:
        - inventory_hostname == 'warren_keeper'
        - "'localhost' not in ansible_play_hosts"
        - hostvars['localhost'].canary_rescued is not defined
        - canary_rollout_id | length > 0

    - name: Later jobs know the rollout
      ansible.builtin.set_stats:
        data:
          rollout_id: "{{ canary_rollout_id }}"
      when: inventory_hostname == 'localhost'

    - name: Show what runs
      ansible.builtin.debug:
        msg: "{{ canary_result.summary }}"
      when: inventory_hostname == 'localhost'
