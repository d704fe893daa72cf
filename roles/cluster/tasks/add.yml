---
- name: Join the cluster
  warren.core.warren_node:
    state: joined
    name: "{{ __cluster_node_name }}"
    roles: "{{ __cluster_node_roles }}"
    labels: "{{ __cluster_node_labels }}"
    token: >-
      {{ (__cluster_tokens.join_tokens
          | selectattr('role', 'eq', 'manager' if __cluster_is_manager else 'worker') | first).token }}
    manager_endpoints: "{{ __cluster_join_endpoints }}"
    cluster_id: "{{ __cluster_tokens.cluster.id }}"
    wait_timeout: "{{ warren_cluster_wait_timeout }}"
  vars:
    ansible_python_interpreter: "{{ __cluster_agent_python }}"
    # A host in another network reaches the managers only at their public addresses.
    __cluster_join_endpoints: >-
      {{ __cluster_tokens.cluster.managers | map(attribute='address')
         | zip(__cluster_tokens.cluster.managers | map(attribute='public_address')) | flatten | unique
         | map('regex_replace', '$', ':' ~ warren_cluster_join_port) }}
  when: not ansible_check_mode

# The worker starts first, because it sets up the mesh through which a manager reaches the others.
- name: Start the daemons of the new node
  warren.core.warren_units:
    names: "{{ __cluster_units | reverse }}"
  when: not ansible_check_mode

- name: Report that the host would join
  ansible.builtin.debug:
    msg: "{{ inventory_hostname }} would join cluster {{ warren_cluster_name }}"
  changed_when: true
  when: ansible_check_mode

- name: Wait for the new manager
  ansible.builtin.import_tasks: new_manager.yml
