---
# The inventory has the host no longer among its managers. Managers change one at a time; a leader
# hands over first, and the cluster refuses what would cost the majority.
- name: Cluster makes the node a plain worker
  warren.core.warren_node:
    context: "{{ warren_cluster_name }}"
    name: "{{ __cluster_node_name }}"
    roles: "{{ __cluster_node_roles }}"
  delegate_to: localhost
  throttle: 1
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"

- name: Manager of the node is stopped
  ansible.builtin.systemd_service:
    name: warren-manager.service
    state: stopped
    enabled: false
  when: not ansible_check_mode

- name: Unit of the manager is gone
  warren.core.warren_files:
    files: {}
    absent: [/etc/systemd/system/warren-manager.service]
  when: not ansible_check_mode

# The log holds the key of the cluster's CA. A running manager has already removed it.
- name: Remove the log of the demoted manager
  ansible.builtin.command:
    argv: ["{{ __cluster_agent_python }}", -m, warren.bootstrap.demotion]
  changed_when: true
  when: not ansible_check_mode
