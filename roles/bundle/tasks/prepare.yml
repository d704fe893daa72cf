---
# Does what the first play of site.yml does, if that play has not run.
- name: Gather host facts for the bundle
  warren.core.warren_preflight:
    advertise_address: "{{ warren_advertise_address | default(ansible_host) }}"
    runtime: "{{ warren_runtime | default('auto') }}"
    allow_fips: "{{ warren_preflight_allow_fips | default(false) }}"
    foreign_firewalls: ignore
  when: __preflight_answer is not defined

- name: Build the bundle of the portable runtime, unless an earlier play did
  ansible.builtin.include_tasks: automatic.yml
  when: __bundle_is_automatic and __bundle_built is not defined and 'bundle' not in ansible_skip_tags
