---
- name: Join, promote or demote the host
  ansible.builtin.include_tasks: >-
    {{ 'add.yml' if __cluster_joins else 'promote.yml' if __cluster_promotes else 'demote.yml' }}
  when: __cluster_joins or __cluster_promotes or __cluster_demotes
