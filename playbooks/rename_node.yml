---
# Renames nodes to match the inventory. A node keeps its labels, volumes and tasks; only Warren's daemons are
# restarted. Placement constraints are not rewritten, so the play fails first if the new name would force a
# task to move. See docs/operate/nodes.md.
#
#   warren playbook rename-node --limit edge-1 --check
#   warren playbook rename-node --limit edge-1
#
# The new name is the host's warren_node_name, which defaults to its inventory name.
#
# Variables (set them as extra variables or in an AWX survey):
#   rename_moves_tasks  if yes, rename the node even if constraints refer to its old name
#   rename_timeout      seconds to wait for the managers and the node to be ready (default: 120)
#   warren_context      context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                       inventory's warren_cluster_name, then the current context)
- name: Rename nodes to match the inventory
  hosts: "{{ 'warren_managers:warren_workers' | warren.core.require_hosts(groups) }}"
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  vars:
    rename_answers: "{{ lookup('warren.core.answers', rename_moves_tasks=false, rename_timeout=120) }}"
    rename_to: "{{ warren_node_name | default(inventory_hostname | warren.core.node_name, true) }}"
    rename_member: "{{ ansible_facts.warren_host.member }}"
  module_defaults:
    group/warren.core.warren:
      context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
  tasks:
    - name: Stop if an earlier host was lost
      ansible.builtin.import_tasks: tasks/require_earlier_batches.yml

    - name: Read the node identity from the host
      warren.core.warren_preflight:
        foreign_firewalls: ignore
      failed_when: false
      tags: [always]

    - name: Rename the node
      ansible.builtin.include_tasks: tasks/rename.yml
      when: rename_member | length > 0 and rename_member.name != rename_to
