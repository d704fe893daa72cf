---
# Ensures that the cluster exists, that the control node has a context for it, and that join tokens exist if a
# host in this run needs one.
- name: Apply the cluster settings from the inventory
  warren.core.warren_cluster: &settings
    context: "{{ warren_cluster_name }}"
    name: "{{ warren_cluster_name }}"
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
    state_backup: "{{ omit if __cluster_state else {} }}"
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
    stacks: >-
      {{ omit if warren_stacks | default('') | string | trim in ['', 'None'] else __cluster_access.warren_stacks }}
    identity_providers: >-
      {{ omit if warren_identity_providers | default('') | string | trim in ['', 'None']
         else __cluster_access.warren_identity_providers }}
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
    - __cluster_live.error | default('') not in __cluster_unreachable_errors

- name: Find or create the cluster
  ansible.builtin.include_tasks: create.yml
  when: __cluster_unreachable

- name: Set up the control node's credentials
  ansible.builtin.import_tasks: access.yml
  when: not (ansible_check_mode and __cluster_unreachable)

- name: Apply the settings to the existing cluster with the new credentials
  warren.core.warren_cluster: *settings
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  when:
    - not ansible_check_mode
    - __cluster_unreachable
    # A new cluster is created without stacks and identity providers, because only a running manager can check them.
    - not __cluster_missing or (__cluster_access.values() | select | list | length > 0 and not __cluster_restores)

- name: Create join tokens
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
