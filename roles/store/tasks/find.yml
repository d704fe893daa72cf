---
- name: Query the hosts
  ansible.builtin.import_role:
    name: warren.core.etcd
    tasks_from: survey

- name: Choose the etcd member that manages the users
  ansible.builtin.set_fact:
    __store_etcd: "{{ __etcd_answers.results | warren.core.etcd_plan(groups, remove=__etcd_remove) }}"
  run_once: true
