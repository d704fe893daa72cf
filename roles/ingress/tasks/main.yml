---
- name: Gather host facts for ingress
  warren.core.warren_preflight:
    advertise_address: "{{ warren_advertise_address | default(ansible_host) }}"
    runtime: "{{ warren_runtime | default('auto') }}"
    foreign_firewalls: ignore
  when: __preflight_answer is not defined

- name: Install the ingress proxy
  ansible.builtin.include_tasks: present.yml
  when: __ingress_enabled
