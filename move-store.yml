---
- name: Move the cluster to another storage engine
  ansible.builtin.import_playbook: playbooks/move_store.yml
