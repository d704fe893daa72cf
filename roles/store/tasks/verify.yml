---
- name: Validate the storage settings
  ansible.builtin.assert:
    that: groups | warren.core.store_problems(hostvars) | length == 0
    fail_msg: "{{ groups | warren.core.store_problems(hostvars) | join('\n') }}"
    quiet: true
  run_once: true
  any_errors_fatal: true
