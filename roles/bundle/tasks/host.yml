---
- name: Gather host facts for the bundle
  warren.core.warren_preflight:
    advertise_address: "{{ warren_advertise_address | default(ansible_host) }}"
    runtime: "{{ warren_runtime | default('auto') }}"
    allow_fips: "{{ warren_preflight_allow_fips | default(false) }}"
    foreign_firewalls: ignore
  when: __preflight_answer is not defined

- name: Build the bundle of the portable runtime, unless an earlier play did
  ansible.builtin.import_tasks: automatic.yml
  when: __bundle_built is not defined

# Without a bundle, a host keeps its runtime as it keeps its packages, whatever the control node has cached.
- name: Install the portable runtime
  warren.core.warren_runtime:
    bundle: "{{ __bundle_source }}"
    architecture: "{{ ansible_facts.warren_host.architecture }}"
    update: "{{ warren_bundle | length > 0 or __bundle_refreshes_runtime }}"
  when: ansible_facts.warren_host.runtime.name == 'portable'

- name: Copy the host's part of the bundle
  warren.core.warren_bundle_part:
    bundle: "{{ __bundle_source }}"
    release: "{{ ansible_facts.warren_host.runtime.bundle_release }}"
    architecture: "{{ ansible_facts.warren_host.architecture }}"
    path: "{{ warren_bundle_host_dir }}"
  register: __bundle_part
  when: warren_bundle | length > 0 or ansible_facts.warren_host.runtime.name == 'portable'
