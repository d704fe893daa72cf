---
# Removes Warren, its state and all tasks from hosts. Requires -e warren_reset_confirm=yes. Local volumes and
# pushed images stay on disk unless you ask for their removal. Nodes are not drained first. The etcd of the group
# warren_etcd is removed only if the run includes all its hosts, and no manager still uses it. See
# docs/operate/nodes.md.
#
#   warren playbook reset --limit w4 -e warren_reset_confirm=yes
#
# Variables:
#   warren_reset_confirm  must be yes, to confirm the reset (default: no)
#   warren_reset_volumes  if yes, also delete local volumes (default: no)
#   warren_reset_images   if yes, also delete pushed images (default: no)
#   etcd_force            if yes, remove that etcd even if it has no quorum or has other users (default: no)
- name: Remove Warren from hosts
  hosts: "{{ 'warren_managers:warren_workers' | warren.core.require_hosts(groups, unless='warren_etcd') }}"
  gather_facts: false
  tasks:
    - name: Reset the host
      ansible.builtin.import_role:
        name: warren.core.reset
      tags: [reset]

- name: Remove etcd if no manager uses it
  hosts: "{{ 'warren_etcd' if groups['warren_etcd'] is defined else '!all' }}"
  gather_facts: false
  tasks:
    - name: Reset the etcd member
      ansible.builtin.import_role:
        name: warren.core.etcd
        tasks_from: reset
      tags: [reset, etcd]
