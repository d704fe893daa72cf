---
# These checks change nothing, so they are safe to run at any time, including with --check.
- name: Validate the inventory
  ansible.builtin.assert:
    that: groups | warren.core.inventory_problems(hostvars) | length == 0
    fail_msg: "{{ groups | warren.core.inventory_problems(hostvars) | join('\n') }}"
    quiet: true
  run_once: true

# An address that answers is in use by another host, unless the cluster has it. A new cluster does not respond.
- name: Look up the cluster's floating addresses
  warren.core.warren_node_info:
    context: "{{ warren_cluster_name }}"
    stale: true
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __preflight_nodes
  failed_when: false
  when: >-
    groups['warren_edges'] | default([]) | union([inventory_hostname]) | map('extract', hostvars)
    | map(attribute='warren_ingress_addresses', default=[]) | select | length > 0

- name: Check that the host meets the node requirements
  warren.core.warren_preflight:
    advertise_address: "{{ warren_advertise_address }}"
    tcp_ports: "{{ __preflight_manager_ports if 'warren_managers' in group_names else [] }}"
    udp_ports: ["{{ warren_cluster_mesh_port }}"]
    edge: "{{ __preflight_options.warren_ingress }}"
    floating_addresses: "{{ __preflight_addresses }}"
    known_addresses: >-
      {{ __preflight_nodes.nodes | default([]) | map(attribute='description.floating_addresses', default=[])
         | flatten | map(attribute='address') | list }}
    proxies: "{{ __preflight_options.warren_node_proxies }}"
    border_port: "{{ __preflight_border_port }}"
    networks: "{{ __preflight_networks | combine(__preflight_link_network) }}"
    extra_task_networks: "{{ __preflight_options.warren_cluster_extra_task_networks }}"
    packages: "{{ __preflight_packages + (['haproxy'] if __preflight_options.warren_ingress else []) }}"
    releases: "{{ __preflight_options.warren_preflight_releases }}"
    runtime: "{{ warren_runtime }}"
    min_memory_mb: "{{ warren_preflight_min_memory_mb }}"
    min_disk_mb: "{{ warren_preflight_min_disk_mb }}"
    max_clock_skew: "{{ warren_preflight_max_clock_skew }}"
    allow_fips: "{{ warren_preflight_allow_fips }}"
    foreign_firewalls: "{{ warren_preflight_foreign_firewalls }}"
    firewall:
      managed: "{{ __preflight_options.warren_manage_firewall }}"
      vrrp: "{{ __preflight_addresses | length > 0 }}"
      public_address: "{{ warren_public_address | default('') }}"
      tcp_ports: "{{ __preflight_public_ports if 'warren_managers' in group_names else [] }}"
      outgoing_tcp_ports: ["{{ warren_cluster_api_port }}", "{{ warren_cluster_join_port }}"]
      mesh_interface: "{{ warren_wireguard_interface | default('warren0') }}"
      mesh_network: "{{ warren_cluster_mesh_network }}"
      task_networks: "{{ [warren_cluster_task_network] + __preflight_options.warren_cluster_extra_task_networks }}"
      zones: "{{ __preflight_options.warren_firewall_zones }}"
    components: true
  register: __preflight_answer

# Failures are ignored here, because other tasks handle an unreachable cluster.
- name: Probe the cluster's mesh
  warren.core.warren_mesh_info:
    context: "{{ warren_cluster_name }}"
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __preflight_mesh
  failed_when: false
  when:
    - warren_preflight_mesh != 'ignore'
    - __preflight_members | length > 0

- name: Check that the nodes can reach each other
  ansible.builtin.assert:
    that: warren_preflight_mesh == 'warn' or __preflight_mesh.problems | default([]) | length == 0
    fail_msg: "{{ __preflight_mesh_message }}"
    success_msg: "{{ __preflight_mesh_message }}"
    quiet: "{{ __preflight_mesh.problems | default([]) | length == 0 }}"
  run_once: true
  when: warren_preflight_mesh != 'ignore'
