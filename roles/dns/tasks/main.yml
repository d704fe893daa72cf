---
- name: Host is known, for the name server
  warren.core.warren_preflight:
    advertise_address: "{{ warren_advertise_address | default(ansible_host) }}"
    foreign_firewalls: ignore
  when: __preflight_answer is not defined

- name: Names are answered
  ansible.builtin.import_tasks: server.yml
  when: __dns_wanted

- name: Host asks for them
  ansible.builtin.import_tasks: host.yml
  when: __dns_wanted and warren_dns_host_resolver == 'auto'
