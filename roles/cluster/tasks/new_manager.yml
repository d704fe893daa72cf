---
- name: Wait until the new manager is reachable
  warren.core.warren_cluster_info:
    context: "{{ warren_cluster_name }}"
  delegate_to: localhost
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __cluster_joined
  until: >-
    __cluster_joined is succeeded and __cluster_node_name in
    __cluster_joined.cluster.managers | selectattr('reachable') | map(attribute='name')
  retries: "{{ warren_cluster_wait_timeout }}"
  delay: 1
  when:
    - not ansible_check_mode
    - __cluster_is_manager
