---
- name: Gather host facts for the firewall
  warren.core.warren_preflight:
    advertise_address: "{{ warren_advertise_address | default(ansible_host) }}"
    runtime: "{{ warren_runtime | default('auto') }}"
    allow_fips: "{{ warren_preflight_allow_fips | default(false) }}"
    foreign_firewalls: ignore
  when: __preflight_answer is not defined

- name: Allow Warren's traffic in the host's firewall
  warren.core.warren_firewall:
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
  register: __firewall_opened
  when: ansible_facts.warren_host.firewalls | length > 0

- name: Print the commands that add the missing firewall rules
  ansible.builtin.debug:
    msg: "{{ __firewall_opened.missing }}"
  when: __firewall_opened.missing | default([]) | length > 0
