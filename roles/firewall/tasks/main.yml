---
- name: Add the missing rules
  ansible.builtin.import_tasks: open.yml

- name: Remove the rules that are no longer needed
  ansible.builtin.import_tasks: prune.yml
