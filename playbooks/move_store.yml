---
# Moves a running cluster to the storage engine that warren_store names. For etcd, it first sets up etcd and the
# managers' access to it, as etcd.yml does. No daemon or task restarts. See docs/operate/storage-engines.md.
#
#   warren playbook move-store --check --diff
#   warren playbook move-store
#
# Variables:
#   warren_store        engine to move to: raft or etcd. Set it in the inventory, because site.yml also reads it
#   move_store_timeout  seconds to wait for the move (default: 120)
#   warren_context      context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                       inventory's warren_cluster_name, then the current context)
#
# All managers must be up. The playbook is safe to run again, including after an interruption. In check mode,
# the managers verify etcd with the settings that they already have. A move to raft leaves etcd installed.
- name: Check that the cluster can be moved
  hosts: "{{ 'warren_managers' | warren.core.require_hosts(groups) }}"
  gather_facts: false
  any_errors_fatal: true
  module_defaults: &connection
    group/warren.core.warren:
      context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
  tasks:
    # There is no default, so that a missing variable cannot move a cluster away from etcd.
    - name: Require warren_store
      ansible.builtin.assert:
        that: warren_store | default('') in ['raft', 'etcd']
        fail_msg: warren_store is {{ warren_store | default('not set', true) }}; set it to raft or etcd
        quiet: true
      run_once: true

    - name: Read the cluster's storage engine
      warren.core.warren_cluster_info:
      delegate_to: localhost
      run_once: true
      vars: &control_node
        ansible_connection: warren.core.control_node
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
      register: move_store_before

    - name: Check that the inventory describes this cluster
      ansible.builtin.assert:
        that: warren_cluster_name | default(move_store_before.cluster.name) == move_store_before.cluster.name
        fail_msg: >-
          the connection is to cluster {{ move_store_before.cluster.name }}, but the inventory is for cluster
          {{ warren_cluster_name | default('') }}; set warren_context
        quiet: true
      run_once: true

# Importing etcd.yml with a condition would fail, because Ansible evaluates delegate_to even for a skipped task.
- name: Set up etcd for the move
  hosts: "{{ 'warren_etcd' if groups['warren_etcd'] is defined else '!all' }}"
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Set up the etcd member
      ansible.builtin.include_role:
        name: warren.core.etcd
      when: hostvars[groups['warren_managers'] | first].warren_store == 'etcd'

- name: Move the cluster
  hosts: warren_managers
  gather_facts: false
  any_errors_fatal: true
  module_defaults: *connection
  vars:
    move_store_answers: "{{ lookup('warren.core.answers', move_store_timeout=120) }}"
    # Check mode has not written the settings that the managers need to verify etcd.
    move_store_is_unverified: "{{ ansible_check_mode and 'has no etcd settings' in move_store_result.msg }}"
  tasks:
    - name: Give the manager access to etcd
      ansible.builtin.include_role:
        name: warren.core.store
      when: warren_store == 'etcd'

    - name: Move the cluster state
      warren.core.warren_store:
        engine: "{{ warren_store }}"
        wait_timeout: "{{ move_store_answers.move_store_timeout }}"
      delegate_to: localhost
      run_once: true
      vars: *control_node
      register: move_store_result
      changed_when: move_store_result is changed or move_store_is_unverified
      failed_when: move_store_result is failed and not move_store_is_unverified

    - name: Show the result
      ansible.builtin.debug:
        msg: >-
          {{ 'the cluster would move from raft to etcd; the managers cannot verify etcd until etcd.yml has run'
             if move_store_is_unverified else move_store_result.msg }}
      run_once: true
