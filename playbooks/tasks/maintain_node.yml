---
# One node for maintain.yml and upgrade_os.yml: drained, worked on, taken back. `maintain_node` is its
# name. A manager waits until the others can go on without it.
- name: What it was before is known
  warren.core.warren_node_info:
    name: "{{ maintain_node }}"
  vars: &control_node
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: maintain_before
  failed_when: maintain_before is failed or not maintain_before.exists

- name: Managers can go on without it
  ansible.builtin.include_tasks: managers_healthy.yml
  vars:
    managers_without: "{{ maintain_node }}"
    managers_timeout: "{{ maintain_answers.maintain_ready_timeout }}"
  when: "'manager' in maintain_before.nodes[0].roles"

- name: The host is worked on while it has no tasks
  block:
    - name: All its tasks are elsewhere
      warren.core.warren_node:
        name: "{{ maintain_node }}"
        availability: drain
        drain_deadline: "{{ maintain_answers.maintain_drain_deadline | default(omit, true) }}"
        lease: "{{ maintain_lease.claim }}"
        wait: true
        wait_timeout: "{{ maintain_answers.maintain_drain_timeout }}"
      vars: *control_node

    - name: The host is rebooted
      ansible.builtin.reboot:
      become: true
      delegate_to: "{{ maintain_node | warren.core.host_of_node(groups, hostvars) }}"
      when: maintain_answers.maintain_tasks | length == 0

    - name: The work is done
      ansible.builtin.include_tasks:
        file: "{{ maintain_answers.maintain_tasks | realpath }}"
        apply:
          delegate_to: "{{ maintain_node | warren.core.host_of_node(groups, hostvars) }}"
      when: maintain_answers.maintain_tasks | length > 0 and not ansible_check_mode

    # The state is not enough: after a quick reboot, the node is still listed as ready.
    - name: Wait until the agent has reconnected and its subsystems work
      warren.core.warren_node:
        name: "{{ maintain_node }}"
        lease: "{{ maintain_lease.claim }}"
        wait_conditions: true
        wait_timeout: "{{ maintain_answers.maintain_ready_timeout }}"
      vars: *control_node

    - name: It takes tasks again
      warren.core.warren_node:
        name: "{{ maintain_node }}"
        availability: "{{ maintain_before.nodes[0].availability }}"
        lease: "{{ maintain_lease.claim }}"
      vars: *control_node
  rescue:
    # Refused if another play has the lease by now: the node may be down for that one.
    - name: It takes tasks again, as soon as it is there
      warren.core.warren_node:
        name: "{{ maintain_node }}"
        availability: "{{ maintain_before.nodes[0].availability }}"
        lease: "{{ maintain_lease.claim }}"
      vars: *control_node

    - name: The play ends here
      ansible.builtin.fail:
        msg: >-
          {{ maintain_node }} takes tasks again, and no other node is maintained:
          {{ ansible_failed_result.msg | default('see above') }}
