---
- name: Gather host facts for ingress
  warren.core.warren_preflight:
    advertise_address: "{{ warren_advertise_address | default(ansible_host) }}"
    runtime: "{{ warren_runtime | default('auto') }}"
    allow_fips: "{{ warren_preflight_allow_fips | default(false) }}"
    foreign_firewalls: ignore
    # Only the preflight role asks the cluster which addresses are new.
    floating_addresses: "{{ __ingress_addresses }}"
    known_addresses: "{{ __ingress_addresses | map(attribute='address') | list }}"
  when: __preflight_answer is not defined

- name: Describe the ingress proxy
  ansible.builtin.import_tasks: describe.yml

- name: Install the ingress proxy
  warren.core.warren_install:
    components: ["{{ __ingress_component }}"]
