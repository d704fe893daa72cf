---
# Recovers a cluster that has permanently lost its quorum, using the surviving manager with the most
# up-to-date log. Without -e warren_recover_confirm=yes, it only reports what it would do and what may be
# lost. See docs/operate/backup.md.
#
#   warren playbook recover
#   warren playbook recover -e warren_recover_confirm=yes
#
# Variables:
#   warren_recover_confirm  if yes, perform the recovery (default: no)
#   warren_recover_timeout  seconds to wait for the surviving managers to form a quorum (default: 120)
#
# It also recovers a cluster whose etcd was lost, wiped or restored from an old snapshot. That cluster continues on
# raft, until you run move-store.yml. See docs/operate/storage-engines.md.
- name: Recover the cluster from the loss of its quorum or of etcd
  hosts: "{{ 'warren_managers' | warren.core.require_hosts(groups) }}"
  gather_facts: false
  tasks:
    - name: Recover the cluster
      ansible.builtin.import_role:
        name: warren.core.recovery
      tags: [recovery]
