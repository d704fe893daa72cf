---
- name: Back up a stack
  ansible.builtin.import_playbook: playbooks/backup_stack.yml
