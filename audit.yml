---
# ansible-playbook -i inventory/mine audit.yml [-e audit_baseline=security-baseline.yml] [-e audit_isolation=yes]
- name: Check the security of the cluster and its hosts
  ansible.builtin.import_playbook: playbooks/audit.yml
