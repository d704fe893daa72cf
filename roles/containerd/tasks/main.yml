---
- name: Gather host facts for containerd
  warren.core.warren_preflight:
    advertise_address: "{{ warren_advertise_address | default(ansible_host) }}"
    runtime: "{{ warren_runtime | default('auto') }}"
    allow_fips: "{{ warren_preflight_allow_fips | default(false) }}"
    foreign_firewalls: ignore
  when: __preflight_answer is not defined

- name: Describe containerd
  ansible.builtin.import_tasks: describe.yml

- name: Install containerd
  warren.core.warren_install:
    components: ["{{ __containerd_component }}"]
