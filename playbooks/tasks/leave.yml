---
# A node gives up its tasks and its place in the cluster, for remove_node.yml and replace_node.yml.
# `leave_id` is its id or name; `leave_keeps_volumes`: also if it has local volumes. A node that is not there
# is no failure.
- name: Cluster says whether the node is there
  warren.core.warren_node_info:
    name: "{{ leave_id }}"
  vars: &control_node
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: leave_node

- name: Cluster can do without the node
  warren.core.warren_node:
    name: "{{ leave_id }}"
    state: absent
    force: true
  vars: *control_node
  check_mode: true
  changed_when: false

- name: Cluster says which volumes are there
  warren.core.warren_volume_info:
  vars: *control_node
  register: leave_volumes

- name: No data is left behind by mistake
  ansible.builtin.assert:
    that: leave_keeps_volumes or leave_names | length == 0
    fail_msg: >-
      {{ leave_name }} has the data of {{ leave_names | join(', ') }}: back it up with backup-volume.yml,
      or say that it may stay behind with -e {{ leave_option }}=yes
    quiet: true
  vars:
    leave_names: >-
      {{ leave_volumes.volumes | selectattr('node', 'eq', leave_name) | map(attribute='name') | list }}

- name: Managers can go on without it
  ansible.builtin.include_tasks: managers_healthy.yml
  vars:
    managers_without: "{{ leave_name }}"
    managers_timeout: 60
  when: "'manager' in (leave_node.nodes | map(attribute='roles') | flatten)"

- name: One host is down at a time
  when: leave_node.exists
  block:
    - name: No other play takes a host down
      warren.core.warren_lease:
        reason: "{{ maintain_answers.maintain_reason }}"
        wait_timeout: "{{ maintain_answers.maintain_lease_timeout }}"
        break_because: "{{ maintain_answers.maintain_break_because }}"
      vars: *control_node
      register: maintain_lease

    - name: The node goes when it has no tasks
      block:
        - name: All its tasks are elsewhere
          warren.core.warren_node:
            name: "{{ leave_id }}"
            availability: drain
            lease: "{{ maintain_lease.claim }}"
            wait: true
            wait_timeout: "{{ maintain_answers.maintain_drain_timeout }}"
          vars: *control_node
          when: leave_node.nodes[0].state == 'ready'

        - name: Cluster forgets the node that has no tasks
          warren.core.warren_node:
            name: "{{ leave_id }}"
            state: absent
            force: true
          vars: *control_node
      rescue:
        - name: It takes tasks again
          warren.core.warren_node:
            name: "{{ leave_id }}"
            availability: "{{ leave_node.nodes[0].availability }}"
            lease: "{{ maintain_lease.claim }}"
          vars: *control_node

        - name: The play ends here
          ansible.builtin.fail:
            msg: >-
              {{ leave_name }} stays in the cluster, and takes tasks again:
              {{ ansible_failed_result.msg | default('see above') }}
  always:
    - name: Others may take hosts down
      warren.core.warren_lease:
        state: released
        claim: "{{ maintain_lease.claim }}"
      vars: *control_node
      when: maintain_lease.claim is defined
