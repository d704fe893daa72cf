---
- name: Validate the storage settings before installing etcd
  ansible.builtin.import_role:
    name: warren.core.store
    tasks_from: verify

- name: Check that the etcd host responds and that its state is readable
  warren.core.warren_etcd_info:

- name: Query the hosts
  ansible.builtin.import_tasks: survey.yml

- name: Plan the changes to etcd
  ansible.builtin.set_fact:
    __etcd_plan: "{{ __etcd_answers.results | warren.core.etcd_plan(groups, ansible_play_hosts, __etcd_remove) }}"
  run_once: true

# This precedes the check, because an operator needs etcdctl to restore a snapshot on an empty host.
- name: Install the programs
  ansible.builtin.import_tasks: programs.yml
  when: not __etcd_plan.destroys

- name: Check that etcd can be changed safely
  ansible.builtin.assert:
    that: __etcd_plan.problems | length == 0
    fail_msg: "{{ __etcd_plan.problems | join('\n') }}"
    quiet: true
  run_once: true
  any_errors_fatal: true

- name: Set up the members
  when: not __etcd_plan.destroys
  block:
    - name: Issue the certificates
      ansible.builtin.import_tasks: certificates.yml

    - name: Start, add and remove members
      ansible.builtin.import_tasks: members.yml

- name: Uninstall etcd from the removed members
  ansible.builtin.include_tasks: uninstall.yml
  when: __etcd_plan.uninstall | length > 0

- name: Compact and defragment etcd
  warren.core.warren_etcd_cluster:
    state: defragmented
    endpoints: "{{ __etcd_plan.endpoints }}"
    wait_timeout: "{{ warren_etcd_wait_timeout }}"
  delegate_to: "{{ __etcd_plan.admin or inventory_hostname }}"
  run_once: true
  when: __etcd_options.etcd_defragment and __etcd_exists and not __etcd_plan.destroys
