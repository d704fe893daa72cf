---
# Without warren_bundle, the etcd role installs from a bundle in the control node's cache.
- name: Build etcd's programs on the control node
  warren.core.warren_bundle:
    path: "{{ warren_bundle_cache }}/etcd-{{ item }}"
    releases: [etcd]
    architecture: "{{ item }}"
    agent: "{{ __bundle_sources }}"
    cache: "{{ warren_bundle_cache }}"
    mirror: "{{ warren_bundle_mirror }}"
    security_mirror: "{{ warren_bundle_security_mirror }}"
    refresh: "{{ __bundle_refreshes_runtime }}"
  loop: "{{ __etcd_plan.hosts.values() | map(attribute='architecture') | unique }}"
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  check_mode: false
  changed_when: false
  when: warren_bundle | length == 0
