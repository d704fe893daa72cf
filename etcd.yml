---
- name: Set up or maintain etcd
  ansible.builtin.import_playbook: playbooks/etcd.yml
