---
# Without facts about the host, the module looks for rules itself.
- name: Remove Warren's rules from the host's firewall
  warren.core.warren_firewall:
    state: absent
    kept_tcp_ports: "{{ __firewall_etcd_ports }}"
  when: ansible_facts.warren_host.firewalls | default(['unknown']) | length > 0
