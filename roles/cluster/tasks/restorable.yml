---
# Checks that the backup is valid and that its cluster is down, before anything is changed. An interrupted
# restore can resume, because the restored host records which backup it came from.
- name: Read which backup the members were restored from
  ansible.builtin.slurp:
    src: /var/lib/warren/restored
  register: __cluster_mark
  failed_when: false
  when: __cluster_is_manager and inventory_hostname in __cluster_answers.members

- name: Build restic for the control node
  ansible.builtin.include_role:
    name: warren.core.bundle
    tasks_from: restic
    apply: {tags: [always]}
  vars:
    __bundle_restic_for: [""]
  when: __cluster_restores_offsite

- name: Verify the backup and probe the managers that it lists
  warren.core.warren_restore:
    state: verified
    src: "{{ warren_cluster_restore_from }}"
    passphrase: "{{ warren_cluster_restore_passphrase | default(omit, true) }}"
    passphrase_file: "{{ warren_cluster_restore_passphrase_file | default(omit, true) }}"
    offsite: "{{ __cluster_restore_offsite }}"
    bundle: "{{ __cluster_restic_bundle }}"
    at: "{{ warren_restore_at | default(omit) }}"
    marks: "{{ __cluster_marks }}"
    addresses: "{{ __cluster_managers | map('extract', hostvars, 'ansible_host') | select('defined') }}"
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __cluster_backup

- name: Check that restoring is safe
  ansible.builtin.assert:
    that:
      - __cluster_backup.backup.cluster == warren_cluster_name
      - __cluster_backup.resumed or __cluster_answers.members | length == 0
      - __cluster_backup.living | length == 0 or warren_cluster_restore_force | bool
    fail_msg: >-
      {{ 'the backup is of cluster %s, but the inventory is for cluster %s; set warren_cluster_name'
         | format(__cluster_backup.backup.cluster, warren_cluster_name)
         if __cluster_backup.backup.cluster != warren_cluster_name else
         '%s already in a cluster that was not restored from this backup; run reset.yml there first'
         | format((__cluster_answers.members | join(', '))
                  ~ (' are' if __cluster_answers.members | length > 1 else ' is'))
         if __cluster_answers.members | length > 0 else
         'cluster %s is still running: a manager responds at %s; to restore anyway, add -e warren_restore_force=yes'
         | format(warren_cluster_name, __cluster_backup.living | join(', ')) }}
    quiet: true
  run_once: true

- name: Pass the keepalive setting of each old node on to the host with its name
  ansible.builtin.set_fact:
    __agent_inherited_keepalive_peers: "{{ __cluster_backup.keepalive_peers[__cluster_node_name] }}"
  when: __cluster_node_name in __cluster_backup.keepalive_peers

# The old context may point to the lost managers or, in a forced restore, to the original cluster.
- name: Remove the old context from the control node
  warren.core.warren_context:
    name: "{{ warren_cluster_name }}"
    state: absent
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  when: not __cluster_backup.resumed

# The copy is useless, because its one-time passphrase is lost.
- name: Remove the backup copy left by an interrupted run
  ansible.builtin.file:
    path: "{{ __cluster_copy_dest }}"
    state: absent
