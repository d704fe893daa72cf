---
# Runs after the cluster has accepted the node's roles, because a manager needs etcd for its own demotion.
- name: Read the host's public key for etcd
  warren.core.warren_etcd_info:
  register: __store_host

- name: Revoke the node's former access to Warren's etcd
  ansible.builtin.include_tasks: revoke.yml
  vars:
    __store_keeps_current: "{{ 'warren_managers' in group_names }}"
  when: __store_has_group

- name: Remove the etcd credentials of the former manager
  warren.core.warren_files:
    absent: [/etc/warren/etcd, /etc/warren/etcd.toml]
  when: "'warren_managers' not in group_names"
