---
# This runs when the nodes have joined, so that the first backup has them.
- name: Schedule the backups of the state
  warren.core.warren_cluster:
    context: "{{ warren_cluster_name }}"
    state_backup: "{{ __cluster_state_schedule }}"
  delegate_to: localhost
  run_once: true
  vars: &control_node
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __cluster_scheduled

- name: Wait for the first backup of the state
  warren.core.warren_snapshot:
    context: "{{ warren_cluster_name }}"
  delegate_to: localhost
  run_once: true
  vars: *control_node
  when:
    - not ansible_check_mode
    - not __cluster_scheduled.cluster.state_backups.backed_up_at
    - not __cluster_scheduled.cluster.restored_at
