---
# After this the cluster lives, the control node has a context for it, and there are join tokens if
# a host of this run needs one.
- name: Cluster has the settings of the inventory
  warren.core.warren_cluster: &settings
    context: "{{ warren_cluster_name }}"
    name: "{{ warren_cluster_name }}"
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
    wait: false
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __cluster_live
  failed_when:
    - __cluster_live is failed
    - __cluster_live.error | default('') not in __cluster_no_answer

- name: Cluster is found or founded
  ansible.builtin.include_tasks: found.yml
  when: __cluster_unanswered

- name: Control node has access
  ansible.builtin.include_tasks: access.yml
  when: not (ansible_check_mode and __cluster_unanswered)

- name: Cluster that was there has the settings of the inventory, now that this machine may ask it
  warren.core.warren_cluster: *settings
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  when:
    - not ansible_check_mode
    - __cluster_unanswered
    - not __cluster_missing

- name: Join tokens are made
  warren.core.warren_cluster:
    context: "{{ warren_cluster_name }}"
    join_tokens:
      - role: manager
        expires_in: "{{ warren_cluster_token_expiry }}"
      - role: worker
        expires_in: "{{ warren_cluster_token_expiry }}"
  delegate_to: localhost
  run_once: true
  no_log: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __cluster_tokens
  when:
    - not ansible_check_mode
    - __cluster_joining | length > 0
