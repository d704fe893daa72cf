---
# Nobody answers this control node: there is no cluster, or it has no context for it.
- name: Managers that were not asked yet say whether there is a cluster
  ansible.builtin.include_tasks: asked.yml
  when: __cluster_asked is not defined

- name: Cluster is created
  warren.core.warren_cluster:
    name: "{{ warren_cluster_name }}"
    node_name: "{{ __cluster_node_name }}"
    node_roles: "{{ __cluster_node_roles }}"
    node_labels: "{{ __cluster_node_labels }}"
    mesh_network: "{{ warren_cluster_mesh_network }}"
    task_network: "{{ warren_cluster_task_network }}"
    task_subnet_prefix: "{{ warren_cluster_task_subnet_prefix }}"
    vip_network: "{{ warren_cluster_vip_network }}"
    dns_domain: "{{ warren_cluster_dns_domain }}"
    dns_forwarders: "{{ __cluster_given.warren_cluster_dns_forwarders }}"
    drain_timeout: "{{ warren_cluster_drain_timeout }}"
    default_access: "{{ warren_cluster_default_access }}"
    acme: "{{ __cluster_acme }}"
    trusted_proxies: "{{ __cluster_given.warren_trusted_proxies }}"
    ingress: "{{ __cluster_given.warren_ingress_settings }}"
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
    - inventory_hostname in __cluster_founders

- name: Cluster is restored
  ansible.builtin.include_tasks: restored.yml
  when:
    - not ansible_check_mode
    - __cluster_restores
    - __cluster_missing

- name: First manager runs
  warren.core.warren_units:
    names: "{{ __cluster_units }}"
  when:
    - not ansible_check_mode
    - inventory_hostname in __cluster_founders

- name: Cluster would be created
  ansible.builtin.debug:
    msg: >-
      {{ inventory_hostname }} would {{ 'restore' if __cluster_restores else 'create' }} cluster
      {{ warren_cluster_name }}
  changed_when: true
  when:
    - ansible_check_mode
    - inventory_hostname in __cluster_founders

- name: A manager answers root on its own host
  warren.core.warren_cluster:
    wait_timeout: "{{ warren_cluster_wait_timeout }}"
  delegate_to: "{{ __cluster_doorkeeper }}"
  run_once: true
  vars:
    ansible_python_interpreter: "{{ __cluster_agent_python }}"
  register: __cluster_seen
  when: not ansible_check_mode
