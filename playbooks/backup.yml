---
# Backs up a running cluster to an encrypted file on the control node.
#
#   WARREN_BACKUP_PASSPHRASE=… warren playbook backup -e warren_backup_dest=/srv/backups
#
# Variables:
#   warren_backup_dest             existing directory to store backups in
#   warren_backup_name             name of the file; if set, no backups are deleted (default: CLUSTER-TIME.backup)
#   warren_backup_keep             number of backups to keep; older ones are deleted, and 0 keeps all (default:
#                                  7)
#   warren_backup_passphrase       passphrase of the backup (default: $WARREN_BACKUP_PASSPHRASE)
#   warren_backup_passphrase_file  file that contains the passphrase, as an alternative
#   warren_context                 context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then
#                                  the inventory's warren_cluster_name, then the current context)
- name: Back up the cluster
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    backup_answers: "{{ lookup('warren.core.answers', warren_backup_keep=7) }}"
  tasks:
    - name: Create the backup
      warren.core.warren_backup:
        dest: "{{ warren_backup_dest }}"
        name: "{{ warren_backup_name | default(omit, true) }}"
        keep: "{{ backup_answers.warren_backup_keep }}"
        passphrase: "{{ warren_backup_passphrase | default(omit, true) }}"
        passphrase_file: "{{ warren_backup_passphrase_file | default(omit, true) }}"
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
      register: backup_result

    - name: Show the backup details
      ansible.builtin.debug:
        msg:
          file: "{{ backup_result.file }}"
          backup: "{{ backup_result.backup }}"
          removed: "{{ backup_result.pruned }}"
