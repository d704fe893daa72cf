---
# Installs or updates etcd on the group warren_etcd, and gives the managers access to it or to an existing etcd.
# site.yml does the same. Neither changes the storage engine of a cluster. See docs/operate/storage-engines.md.
#
#   warren playbook etcd --check --diff
#   warren playbook etcd -e etcd_defragment=yes
#   warren playbook etcd -e etcd_remove=e3
#
# Variables, in addition to the inventory's (set them as extra variables or in an AWX survey):
#   etcd_defragment  if yes, compact etcd, defragment one member at a time, and disarm a NOSPACE alarm (default: no)
#   etcd_remove      members to remove, with their data. Naming all of them deletes an etcd that no manager uses
#   etcd_force       if yes, delete that etcd even if it has no quorum or has other users (default: no)
- name: Set up etcd
  # A pattern that names a missing group would cause a warning.
  hosts: "{{ 'warren_etcd' if groups['warren_etcd'] is defined else '!all' }}"
  gather_facts: false
  tasks:
    - name: Set up the etcd member
      ansible.builtin.import_role:
        name: warren.core.etcd
      tags: [etcd]

- name: Give the managers access to etcd
  hosts: "{{ 'warren_managers' | warren.core.require_hosts(groups, unless='warren_etcd') }}"
  gather_facts: false
  tasks:
    - name: Configure the storage engine
      ansible.builtin.import_role:
        name: warren.core.store
      tags: [etcd, store]
