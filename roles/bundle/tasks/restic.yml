---
# Without warren_bundle, restic comes from a bundle in the control node's cache.
- name: Build restic on the control node
  warren.core.warren_bundle:
    path: "{{ warren_bundle_cache }}/restic-{{ item or 'local' }}"
    releases: [restic]
    architecture: "{{ item or omit }}"
    agent: "{{ __bundle_sources }}"
    cache: "{{ warren_bundle_cache }}"
    mirror: "{{ warren_bundle_mirror }}"
    security_mirror: "{{ warren_bundle_security_mirror }}"
    refresh: "{{ __bundle_refreshes_runtime }}"
  loop: "{{ __bundle_restic_for }}"
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  check_mode: false
  changed_when: false
  when: warren_bundle | length == 0
