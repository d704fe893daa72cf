---
# Drains the node named `maintain_node`, maintains its host, and restores its availability. For a manager, it
# first waits until the other managers are healthy. Used by maintain.yml and upgrade_os.yml.
- name: Get the node's current availability and roles
  warren.core.warren_node_info:
    name: "{{ maintain_node }}"
  vars: &control_node
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: maintain_before
  failed_when: maintain_before is failed or not maintain_before.exists

- name: Check that the node is not down
  ansible.builtin.assert:
    that: maintain_before.nodes[0].state != 'down'
    fail_msg: node {{ maintain_node }} is down, so it and the remaining nodes were not maintained; check its host
    quiet: true

- name: Check that the other managers are healthy
  ansible.builtin.include_tasks: managers_healthy.yml
  vars:
    managers_without: "{{ maintain_node }}"
    managers_timeout: "{{ maintain_answers.maintain_ready_timeout }}"
  when: "'manager' in maintain_before.nodes[0].roles"

- name: Wait until the other etcd members are healthy
  warren.core.warren_etcd_member:
    state: stoppable
    wait_timeout: "{{ maintain_answers.maintain_ready_timeout }}"
  become: true
  delegate_to: "{{ maintain_node | warren.core.host_of_node(groups, hostvars) }}"
  when: maintain_node | warren.core.host_of_node(groups, hostvars) in groups['warren_etcd'] | default([])

- name: Maintain the host while the node is drained
  block:
    - name: Drain the node
      warren.core.warren_node:
        name: "{{ maintain_node }}"
        availability: drain
        drain_deadline: "{{ maintain_answers.maintain_drain_deadline | default(omit, true) }}"
        move_volumes: "{{ maintain_answers.maintain_move_volumes or omit }}"
        lease: "{{ maintain_lease.claim }}"
        wait: true
        wait_timeout: "{{ maintain_answers.maintain_drain_timeout }}"
      vars: *control_node

    - name: Reboot the host
      ansible.builtin.reboot:
      become: true
      delegate_to: "{{ maintain_node | warren.core.host_of_node(groups, hostvars) }}"
      when: maintain_answers.maintain_tasks | length == 0

    - name: Run the maintenance tasks
      ansible.builtin.include_tasks:
        file: "{{ maintain_answers.maintain_tasks | realpath }}"
        apply:
          delegate_to: "{{ maintain_node | warren.core.host_of_node(groups, hostvars) }}"
      when: maintain_answers.maintain_tasks | length > 0 and not ansible_check_mode

    - name: Wait until the host's etcd member is healthy
      warren.core.warren_etcd_member:
        state: healthy
        wait_timeout: "{{ maintain_answers.maintain_ready_timeout }}"
      become: true
      delegate_to: "{{ maintain_node | warren.core.host_of_node(groups, hostvars) }}"
      when: maintain_node | warren.core.host_of_node(groups, hostvars) in groups['warren_etcd'] | default([])

    # If this host is the only manager or etcd member, SSH is available after a reboot before the API is.
    - name: Wait until the cluster responds
      warren.core.warren_node_info:
        name: "{{ maintain_node }}"
      vars: *control_node
      register: maintain_after
      until: maintain_after.error | default('') != 'Unavailable'
      retries: "{{ (maintain_answers.maintain_ready_timeout | int) // 5 + 1 }}"
      delay: 5
      when: "'manager' in maintain_before.nodes[0].roles or groups['warren_etcd'] is defined"

    # Checking the node state is not enough: after a quick reboot, the node is still listed as ready.
    - name: Wait until the agent has reconnected and its subsystems are healthy
      warren.core.warren_node:
        name: "{{ maintain_node }}"
        lease: "{{ maintain_lease.claim }}"
        wait_conditions: true
        wait_timeout: "{{ maintain_answers.maintain_ready_timeout }}"
      vars: *control_node

    - name: Restore the node's availability
      warren.core.warren_node:
        name: "{{ maintain_node }}"
        availability: "{{ maintain_before.nodes[0].availability }}"
        lease: "{{ maintain_lease.claim }}"
      vars: *control_node
  rescue:
    # This is rejected if another play now holds the lease, because that play may have drained the node.
    - name: Restore the node's availability after the failure
      warren.core.warren_node:
        name: "{{ maintain_node }}"
        availability: "{{ maintain_before.nodes[0].availability }}"
        lease: "{{ maintain_lease.claim }}"
      vars: *control_node

    - name: Report the failed maintenance
      ansible.builtin.fail:
        msg: >-
          maintenance of {{ maintain_node }} failed; its availability was restored, and the remaining nodes were
          skipped: {{ ansible_failed_result.msg | default('see above') }}
