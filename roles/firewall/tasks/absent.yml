---
# Without facts about the host, the module looks for rules itself.
- name: Remove Warren's rules from the host's firewall
  warren.core.warren_firewall:
    state: absent
  when: ansible_facts.warren_host.firewalls | default(['unknown']) | length > 0
