---
# Promotes a worker that the inventory lists in warren_managers.
- name: Promote the node to a manager
  warren.core.warren_node:
    context: "{{ warren_cluster_name }}"
    name: "{{ __cluster_node_name }}"
    roles: "{{ __cluster_node_roles }}"
  delegate_to: localhost
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"

- name: Obtain a manager certificate for the node
  warren.core.warren_node:
    state: joined
    name: "{{ __cluster_node_name }}"
    roles: "{{ __cluster_node_roles }}"
    wait_timeout: "{{ warren_cluster_wait_timeout }}"
  vars:
    ansible_python_interpreter: "{{ __cluster_agent_python }}"
  when: not ansible_check_mode

- name: Start the manager daemon
  warren.core.warren_units:
    names: "{{ __cluster_units }}"
  when: not ansible_check_mode

- name: Wait for the new manager
  ansible.builtin.import_tasks: new_manager.yml
