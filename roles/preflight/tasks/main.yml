---
# Looks and refuses; changes nothing. Safe to run at any time, also with --check.
- name: Inventory describes a cluster
  ansible.builtin.assert:
    that: groups | warren.core.inventory_problems(hostvars) | length == 0
    fail_msg: "{{ groups | warren.core.inventory_problems(hostvars) | join('\n') }}"
    quiet: true
  run_once: true

- name: Host is fit to be a node
  warren.core.warren_preflight:
    advertise_address: "{{ warren_advertise_address }}"
    tcp_ports: "{{ __preflight_manager_ports if 'warren_managers' in group_names else [] }}"
    udp_ports: ["{{ warren_cluster_mesh_port }}"]
    edge: "{{ __preflight_given.warren_ingress }}"
    networks: "{{ __preflight_networks }}"
    packages: "{{ __preflight_packages + (['haproxy'] if __preflight_given.warren_ingress else []) }}"
    releases: "{{ __preflight_given.warren_preflight_releases }}"
    min_memory_mb: "{{ warren_preflight_min_memory_mb }}"
    min_disk_mb: "{{ warren_preflight_min_disk_mb }}"
    max_clock_skew: "{{ warren_preflight_max_clock_skew }}"
    foreign_firewalls: "{{ warren_preflight_foreign_firewalls }}"
    ufw:
      tcp_ports: "{{ [warren_cluster_api_port, warren_cluster_join_port] if 'warren_managers' in group_names else [] }}"
      task_network: "{{ warren_cluster_task_network }}"
      mesh_interface: "{{ warren_wireguard_interface | default('warren0') }}"
  register: __preflight_answer

# Only a cluster that answers can be asked, and one that does not is another task's business.
- name: Mesh of the cluster is measured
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

- name: Nodes reach each other
  ansible.builtin.assert:
    that: warren_preflight_mesh == 'warn' or __preflight_mesh.problems | default([]) | length == 0
    fail_msg: "{{ __preflight_mesh_says }}"
    success_msg: "{{ __preflight_mesh_says }}"
    quiet: "{{ __preflight_mesh.problems | default([]) | length == 0 }}"
  run_once: true
  when: warren_preflight_mesh != 'ignore'
