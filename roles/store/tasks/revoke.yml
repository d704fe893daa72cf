---
# Deletes the etcd users of a node. With __store_keeps_current, the user of its current key stays.
- name: Find an etcd member that can delete users
  ansible.builtin.import_tasks: find.yml

- name: Require an etcd member to revoke the access
  ansible.builtin.fail:
    msg: >-
      cannot revoke the etcd access of {{ __store_node }}: no etcd member responded; start the hosts in
      warren_etcd, and run the playbook again
  when: not __store_etcd.admin and groups['warren_etcd'] is not subset(__store_etcd.hosts)

- name: Delete the etcd users that the node no longer needs
  warren.core.warren_etcd_user:
    state: "{{ 'pruned' if __store_keeps_current | default(false) else 'absent' }}"
    cluster: "{{ warren_cluster_name }}"
    node: "{{ __store_revoked_name | default(__store_node) }}"
    public_key: "{{ __store_host.manager.public_key | default('') }}"
    endpoints: "{{ __store_etcd.endpoints }}"
    wait_timeout: "{{ warren_etcd_wait_timeout }}"
  delegate_to: "{{ __store_etcd.admin or inventory_hostname }}"
  when: __store_etcd.admin | length > 0
