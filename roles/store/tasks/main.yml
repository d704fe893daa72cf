---
# warren_store does not select the engine of an existing cluster, so `raft` never takes the access away.
- name: Configure the manager's access to etcd
  ansible.builtin.include_tasks: configure.yml
  when: __store_has_group or __store_options.warren_etcd_endpoints | length > 0 or warren_store != 'raft'
