---
- name: Restore a stack from a backup
  ansible.builtin.import_playbook: playbooks/restore_stack.yml
