---
- name: Create the cluster
  warren.core.warren_cluster:
    name: "{{ warren_cluster_name }}"
    node_name: "{{ __cluster_node_name }}"
    node_roles: "{{ __cluster_node_roles }}"
    node_labels: "{{ __cluster_node_labels }}"
    store: "{{ warren_store }}"
    mesh_network: "{{ warren_cluster_mesh_network }}"
    task_network: "{{ warren_cluster_task_network }}"
    extra_task_networks: "{{ __cluster_options.warren_cluster_extra_task_networks }}"
    task_subnet_prefix: "{{ warren_cluster_task_subnet_prefix }}"
    vip_network: "{{ warren_cluster_vip_network }}"
    dns_domain: "{{ warren_cluster_dns_domain }}"
    dns_forwarders: "{{ __cluster_options.warren_cluster_dns_forwarders }}"
    drain_timeout: "{{ warren_cluster_drain_timeout }}"
    identity_lifetime: "{{ warren_cluster_identity_lifetime }}"
    link_network: "{{ warren_cluster_link_network | default(omit) }}"
    border_port: "{{ warren_cluster_border_port | default(omit) }}"
    protect_nodes: "{{ warren_cluster_protect_nodes | default(omit) }}"
    survive_loss_of: "{{ warren_cluster_survive_loss_of | default(omit) }}"
    default_access: "{{ warren_cluster_default_access }}"
    acme: "{{ __cluster_acme }}"
    trusted_proxies: "{{ __cluster_options.warren_trusted_proxies }}"
    ingress: "{{ __cluster_options.warren_ingress_settings }}"
    mesh_mtu: "{{ warren_cluster_mesh_mtu }}"
    api_port: "{{ warren_cluster_api_port }}"
    join_port: "{{ warren_cluster_join_port }}"
    raft_port: "{{ warren_cluster_raft_port }}"
    mesh_port: "{{ warren_cluster_mesh_port }}"
    gateway_port: "{{ warren_gateway_port }}"
    heartbeat_interval: "{{ warren_cluster_heartbeat_interval }}"
    node_down_after: "{{ warren_cluster_node_down_after }}"
    task_history: "{{ warren_cluster_task_history }}"
  vars:
    ansible_python_interpreter: "{{ __cluster_agent_python }}"
  when:
    - not ansible_check_mode
    - not __cluster_restores
    - __cluster_creates

- name: Restore the cluster from the backup
  ansible.builtin.include_tasks: restored.yml
  when:
    - not ansible_check_mode
    - __cluster_restores
    - __cluster_missing

- name: Start the daemons of the first manager
  warren.core.warren_units:
    names: "{{ __cluster_units }}"
  when:
    - not ansible_check_mode
    - __cluster_creates

- name: Report that the cluster would be created
  ansible.builtin.debug:
    msg: >-
      {{ inventory_hostname }} would {{ 'restore' if __cluster_restores else 'create' }} cluster
      {{ warren_cluster_name }}{{ ' on etcd' if warren_store == 'etcd' else '' }}
  changed_when: true
  when:
    - ansible_check_mode
    - __cluster_creates
