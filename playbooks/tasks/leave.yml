---
# Drains a node and removes it from the cluster. Used by remove_node.yml and replace_node.yml.
# `leave_id` is the node's ID or name. If `leave_keeps_volumes` is true, the node is removed even if it has
# local volumes. A node that does not exist is not an error.
- name: Look up the node to remove
  warren.core.warren_node_info:
    name: "{{ leave_id }}"
  vars: &control_node
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: leave_node

- name: Check that the node can be removed
  warren.core.warren_node:
    name: "{{ leave_id }}"
    state: absent
    force: true
  vars: *control_node
  check_mode: true
  changed_when: false

- name: List the volumes
  warren.core.warren_volume_info:
  vars: *control_node
  register: leave_volumes

- name: Find the volumes that the drain will move
  warren.core.warren_node:
    name: "{{ leave_id }}"
    availability: drain
    move_volumes: true
  vars: *control_node
  register: leave_plan
  check_mode: true
  changed_when: false
  when: maintain_answers.maintain_move_volumes and leave_node.exists and leave_node.nodes[0].state == 'ready'

- name: Check that no volume data is abandoned by accident
  ansible.builtin.assert:
    that: leave_keeps_volumes or leave_names | length == 0
    fail_msg: >-
      node {{ leave_name }} stores the data of these volumes: {{ leave_names | join(', ') }}; {{ 'they cannot move, so'
      if maintain_answers.maintain_move_volumes else 'move them with -e maintain_move_volumes=yes,' }} back them up
      with backup-volume.yml, or allow leaving the data behind with -e {{ leave_option }}=yes
    quiet: true
  vars:
    leave_names: >-
      {{ leave_volumes.volumes | selectattr('node', 'eq', leave_name) | map(attribute='name')
         | reject('in', leave_plan.moving_volumes | default([])) | list }}

- name: Check that the other managers are healthy
  ansible.builtin.include_tasks: managers_healthy.yml
  vars:
    managers_without: "{{ leave_name }}"
    managers_timeout: 60
    managers_removing: true
  when: "'manager' in (leave_node.nodes | map(attribute='roles') | flatten)"

- name: Hold the maintenance lease, so that only one host is down at a time
  when: leave_node.exists
  block:
    - name: Acquire the maintenance lease
      warren.core.warren_lease:
        reason: "{{ maintain_answers.maintain_reason }}"
        wait_timeout: "{{ maintain_answers.maintain_lease_timeout }}"
        break_because: "{{ maintain_answers.maintain_break_because }}"
      vars: *control_node
      register: maintain_lease

    - name: Drain the node, then remove it
      block:
        # The node of a host that has just failed is still ready here, and goes down during the drain.
        - name: Drain the node
          warren.core.warren_node:
            name: "{{ leave_id }}"
            availability: drain
            move_volumes: "{{ maintain_answers.maintain_move_volumes or omit }}"
            lease: "{{ maintain_lease.claim }}"
            wait_drained: true
            wait_timeout: "{{ maintain_answers.maintain_drain_timeout }}"
          vars: *control_node
          when: leave_node.nodes[0].state == 'ready'

        - name: Remove the drained node from the cluster
          warren.core.warren_node:
            name: "{{ leave_id }}"
            state: absent
            force: true
          vars: *control_node
      rescue:
        - name: Restore the node's availability
          warren.core.warren_node:
            name: "{{ leave_id }}"
            availability: "{{ leave_node.nodes[0].availability }}"
            lease: "{{ maintain_lease.claim }}"
          vars: *control_node

        - name: Report the failed removal
          ansible.builtin.fail:
            msg: >-
              node {{ leave_name }} was not removed, and its availability was restored:
              {{ ansible_failed_result.msg | default('see above') }}
  always:
    - name: Release the maintenance lease
      warren.core.warren_lease:
        state: released
        claim: "{{ maintain_lease.claim }}"
      vars: *control_node
      when: maintain_lease.claim is defined
