---
- name: Remove the firewall rules that Warren no longer needs
  warren.core.warren_firewall:
    state: pruned
    managed: "{{ __firewall_answers.warren_manage_firewall }}"
    address: "{{ ansible_facts.warren_host.address }}"
    public_address: "{{ warren_public_address | default('') }}"
    tcp_ports: "{{ __firewall_needs.tcp_ports }}"
    kept_tcp_ports: "{{ __firewall_etcd_ports }}"
    outgoing_tcp_ports: "{{ __firewall_needs.outgoing_tcp_ports | default([]) }}"
    udp_ports: "{{ __firewall_needs.udp_ports }}"
    edge: "{{ __firewall_needs.edge }}"
    vrrp: "{{ __firewall_needs.vrrp | default(false) }}"
    border_port: "{{ __firewall_needs.border_port | default(0) }}"
    mesh_interface: "{{ warren_wireguard_interface }}"
    mesh_network: "{{ __firewall_needs.mesh_network }}"
    task_networks: "{{ __firewall_needs.task_networks }}"
    zones: "{{ __firewall_answers.warren_firewall_zones }}"
  when: __firewall_opened.prunable | default(false)
