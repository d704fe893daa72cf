---
- name: Revoke the etcd access of a manager that is being reset
  when: __store_has_group
  block:
    - name: Read the public key that identifies the manager's etcd user
      warren.core.warren_etcd_info:
      register: __store_host

    # Only the key identifies the user, because another host may have taken over the node's name.
    - name: Delete the manager's etcd user
      ansible.builtin.include_tasks: revoke.yml
      vars:
        __store_revoked_name: ""
  rescue:
    - name: Report the etcd user that remains
      ansible.builtin.debug:
        msg: >-
          the reset continues and deletes the key of {{ inventory_hostname }}, but its etcd user remains; when etcd
          is healthy, delete it with `warren-etcdctl user delete`
