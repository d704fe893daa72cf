---
# Checks that every file of the bundle is present and intact, before any host is changed.
- name: Verify the bundle's checksums
  warren.core.warren_bundle:
    path: "{{ warren_bundle }}"
    state: verified
    releases: []
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  when: warren_bundle | length > 0

- name: Rebuild the bundle's portable runtime from Debian's current packages
  warren.core.warren_bundle:
    path: "{{ warren_bundle }}"
    state: refreshed
    cache: "{{ warren_bundle_cache }}"
    mirror: "{{ warren_bundle_mirror }}"
    security_mirror: "{{ warren_bundle_security_mirror }}"
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  when: warren_bundle | length > 0 and __bundle_refreshes_runtime

- name: Build the bundle of the portable runtime
  ansible.builtin.include_tasks: automatic.yml
  when: __bundle_is_automatic
