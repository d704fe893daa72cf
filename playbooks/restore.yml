---
# Restores a cluster from a backup onto new or reset hosts. It ends with what is still missing, such as the data of
# volumes and pushed images, and the command for each item. Tasks wait until their volumes have their data.
#
#   warren playbook restore -i inventory/new -e warren_restore_take_over=yes
#   warren playbook restore -i inventory/new -e warren_restore_archive=/srv/backups/demo-….backup
#
# Without a file, it reads the repository of warren_state_backup, and also restores the pushed images and the volumes
# that have scheduled backups.
#
# With --check, the playbook verifies the backup, and shows what it expects to be missing.
#
# Variables:
#   warren_restore_archive         backup file on the control node
#   warren_backup_passphrase       passphrase of the backup (default: $WARREN_BACKUP_PASSPHRASE)
#   warren_backup_passphrase_file  file that contains the passphrase, as an alternative
#   warren_restore_at              without a file, use the latest backup of the state before this time (UTC)
#   warren_restore_take_over       if yes, a cluster restored without a file replaces the original and resumes backups
#   warren_restore_force           if yes, restore even if a manager of the original cluster still responds
#   warren_store                   storage engine of the restored cluster; etcd needs an empty prefix (default: raft)
#
# The playbook is safe to run again, including after an interruption. See docs/operate/backup.md for the whole
# procedure.
- name: Verify the backup and check that the original cluster is down
  hosts: "{{ 'warren_managers:warren_workers' | warren.core.require_hosts(groups) }}"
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
      vars: &backup
        warren_cluster_restore_from: >-
          {{ warren_restore_archive
             | default(lookup('warren.core.answers', warren_state_backup={}).warren_state_backup.repository)
             | mandatory('set warren_restore_archive to a backup file, or warren_state_backup') }}
        warren_cluster_restore_passphrase: "{{ warren_backup_passphrase | default('') }}"
        warren_cluster_restore_passphrase_file: >-
          {{ '' if warren_backup_passphrase | default('') else warren_backup_passphrase_file | default('') }}
        warren_cluster_restore_force: "{{ warren_restore_force | default(false) | bool }}"
      tags: [always]

- name: Recreate the cluster from the backup
  ansible.builtin.import_playbook: site.yml
  vars: *backup

- name: Report what is still missing
  hosts: warren_managers:warren_workers
  gather_facts: false
  tasks:
    - name: List the remaining steps
      ansible.builtin.import_role:
        name: warren.core.cluster
        tasks_from: remaining
      vars: *backup
      tags: [cluster]
