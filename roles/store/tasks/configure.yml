---
- name: Validate the storage settings before writing them
  ansible.builtin.import_tasks: verify.yml

- name: Find the members of Warren's etcd
  ansible.builtin.include_tasks: find.yml
  when: __store_has_group

- name: Generate the manager's key for etcd
  ansible.builtin.script:
    cmd: generate_key.py
    executable: /opt/warren/venv/bin/python
    creates: /etc/warren/etcd/manager.pub
    removes: /opt/warren/venv
  when: __store_has_group and not __store_etcd.destroys

- name: Read the manager's storage settings
  warren.core.warren_etcd_info:
  register: __store_host

- name: Check that the etcd prefix in use stays the same
  ansible.builtin.assert:
    that: __store_used | length == 0
    fail_msg: >-
      warren_etcd_prefix is {{ __store_prefix }}, but the cluster is stored under {{ __store_used | join(', ') }}:
      to change the prefix, first move the cluster to raft with move-store.yml
    quiet: true
  vars:
    __store_used: >-
      {{ ([__store_host.manager] + (__store_etcd.managers.values() | select if __store_has_group else []))
         | selectattr('engine', 'eq', 'etcd') | map(attribute='prefix') | difference(['', __store_prefix]) }}

- name: Remove the credentials for the deleted etcd
  warren.core.warren_files:
    absent: [/etc/warren/etcd, /etc/warren/etcd.toml]
  when: __store_has_group and __store_etcd.destroys and __store_host.manager.engine == 'raft'

# A host without the agent gets its access when site.yml installs it.
- name: Write the credentials and settings
  ansible.builtin.import_tasks: write.yml
  when:
    - __store_host.manager.has_agent or ansible_check_mode
    - not (__store_has_group and __store_etcd.destroys)
