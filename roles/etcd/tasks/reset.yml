---
# Deletes etcd after the nodes were reset, but only if no manager is left that uses it.
- name: Require warren_reset_confirm=yes to remove etcd
  ansible.builtin.assert:
    that: warren_reset_confirm | default('no') | string | lower in ['yes', 'true']
    fail_msg: >-
      this removes etcd and its data from {{ ansible_play_hosts_all | join(', ') }}; to confirm, add
      -e warren_reset_confirm=yes
    quiet: true
  run_once: true

- name: Query the hosts after the reset
  ansible.builtin.import_tasks: survey.yml

- name: Plan the removal of etcd
  ansible.builtin.set_fact:
    __etcd_plan: >-
      {{ __etcd_answers.results
         | warren.core.etcd_plan(groups, ansible_play_hosts, groups['warren_etcd'], reset=__etcd_reset) }}
  run_once: true
  vars:
    __etcd_reset: >-
      {{ groups['warren_managers'] | default([]) | map('extract', hostvars) | selectattr('__reset_answer', 'defined')
         | map(attribute='inventory_hostname') if ansible_check_mode else [] }}

- name: Report why etcd stays
  ansible.builtin.debug:
    msg: "{{ __etcd_plan.problems | join('; ') }}. To remove single members, run etcd.yml with etcd_remove"
  run_once: true
  when: __etcd_plan.problems | length > 0

- name: Uninstall etcd from all members
  ansible.builtin.include_tasks: uninstall.yml
  when: __etcd_plan.problems | length == 0
