---
# Without warren_bundle, hosts with the portable runtime install from a bundle in the control node's cache.
- name: Record the architecture for which the host needs a portable runtime
  ansible.builtin.set_fact:
    __bundle_needed: "{{ ansible_facts.warren_host.architecture }}"

# A cache is not a change to the system, and check mode needs it to tell what would be installed.
- name: Build the portable runtime on the control node (a minute the first time)
  warren.core.warren_bundle:
    path: "{{ __bundle_automatic }}-{{ item }}"
    releases: [portable]
    architecture: "{{ item }}"
    agent: "{{ __bundle_sources }}"
    cache: "{{ warren_bundle_cache }}"
    mirror: "{{ warren_bundle_mirror }}"
    security_mirror: "{{ warren_bundle_security_mirror }}"
    refresh: "{{ __bundle_refreshes_runtime }}"
  loop: >-
    {{ ansible_play_batch | map('extract', hostvars) | selectattr('__bundle_needed', 'defined')
       | map(attribute='__bundle_needed') | unique }}
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  check_mode: false
  changed_when: false
  register: __bundle_built
