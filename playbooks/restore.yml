---
# Restores a cluster from a backup onto new hosts.
#
#   ansible-playbook -i inventory/new restore.yml -e warren_restore_archive=/srv/backups/demo-….backup
#
# Variables:
#   warren_restore_archive    backup file on the control node
#   warren_backup_passphrase  passphrase of the backup (default: $WARREN_BACKUP_PASSPHRASE)
#   warren_restore_force      if yes, restore even if a manager of the original cluster still responds
#   warren_store              storage engine of the restored cluster; etcd needs an empty prefix (default: raft)
#
# The playbook is safe to run again, including after an interruption. See docs/backup.md for what is and is
# not restored.
- name: Verify the backup and check that the original cluster is down
  hosts: warren_managers:warren_workers
  gather_facts: false
  tasks:
    - name: Check the inventory and the hosts
      ansible.builtin.import_role:
        name: warren.core.preflight
      tags: [always, preflight]

    - name: Stop if a reachable host failed the checks
      ansible.builtin.import_tasks: tasks/require_preflight.yml
      tags: [always, preflight]

    - name: Check that the backup can be restored
      ansible.builtin.import_role:
        name: warren.core.cluster
        tasks_from: restorable
      vars:
        warren_cluster_restore_from: "{{ warren_restore_archive }}"
        warren_cluster_restore_passphrase: "{{ warren_backup_passphrase | default('') }}"
        warren_cluster_restore_force: "{{ warren_restore_force | default(false) | bool }}"
      tags: [always]

- name: Recreate the cluster from the backup
  ansible.builtin.import_playbook: site.yml
  vars:
    warren_cluster_restore_from: "{{ warren_restore_archive }}"
    warren_cluster_restore_passphrase: "{{ warren_backup_passphrase | default('') }}"
