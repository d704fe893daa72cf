---
- name: Gather host facts for DNS
  warren.core.warren_preflight:
    advertise_address: "{{ warren_advertise_address | default(ansible_host) }}"
    runtime: "{{ warren_runtime | default('auto') }}"
    allow_fips: "{{ warren_preflight_allow_fips | default(false) }}"
    foreign_firewalls: ignore
  when: __preflight_answer is not defined

- name: Set up the DNS server
  ansible.builtin.import_tasks: server.yml
  when: __dns_enabled

- name: Configure the host's resolver
  ansible.builtin.import_tasks: host.yml
  when: __dns_enabled and warren_dns_host_resolver == 'auto'
