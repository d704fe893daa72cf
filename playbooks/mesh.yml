---
# Builds a standalone WireGuard mesh between the hosts in the warren_mesh group, without creating a cluster.
# See docs/networking/wireguard.md.
#
#   warren playbook mesh
#
# Variables:
#   warren_mesh_group  inventory group whose hosts form the mesh (default: warren_mesh)
#   warren_mesh_state  present or absent: whether the host is in the mesh (default: present)
#
# For the other variables of the mesh role, see docs/reference/roles.md.
- name: Build a WireGuard mesh
  hosts: "{{ warren_mesh_group | default('warren_mesh') | warren.core.require_hosts(groups) }}"
  gather_facts: false
  tasks:
    - name: Configure the mesh
      ansible.builtin.import_role:
        name: warren.core.mesh
      tags: [mesh]
