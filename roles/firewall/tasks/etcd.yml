---
- name: Allow etcd's traffic in the host's firewall
  warren.core.warren_firewall:
    managed: "{{ __firewall_answers.warren_manage_firewall }}"
    address: "{{ __etcd_host.address }}"
    tcp_ports: "{{ __firewall_etcd_ports }}"
    outgoing_tcp_ports: "{{ __firewall_etcd_ports }}"
    mesh_interface: ""
    zones: "{{ __firewall_answers.warren_firewall_zones }}"
  register: __firewall_etcd

- name: Print the commands that add the missing firewall rules for etcd
  ansible.builtin.debug:
    msg: "{{ __firewall_etcd.missing }}"
  when: __firewall_etcd.missing | default([]) | length > 0
