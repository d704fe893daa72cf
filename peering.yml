---
- name: Peer two clusters
  ansible.builtin.import_playbook: playbooks/peering.yml
