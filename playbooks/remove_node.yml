---
# Removes hosts from the cluster one at a time: drains the node, removes it, and uninstalls Warren from the
# host. An unreachable host is only removed from the cluster. Requires -e warren_reset_confirm=yes. Remove the
# hosts from the inventory afterwards. See docs/operate/nodes.md.
#
#   warren playbook remove-node --limit w4 -e warren_reset_confirm=yes --check --diff
#   warren playbook remove-node --limit w4 -e warren_reset_confirm=yes
#
# Variables (set them as extra variables or in an AWX survey):
#   warren_reset_confirm    must be yes, to confirm the removal
#   warren_reset_volumes    if yes, also delete local volumes; by default, a node that has any is not removed
#   warren_reset_images     if yes, also delete the host's copies of pushed images
#   remove_keep_volumes     if yes, remove such a node anyway and leave its volumes on the host's disk
#   maintain_lease_timeout  seconds to wait for another play to release the maintenance lease (default: 1800)
#   maintain_drain_timeout  seconds to wait for a node to drain (default: 600)
#   maintain_move_volumes   if yes, move the node's local volumes to other nodes during the drain
#   maintain_break_because  if set, take the lease from its current holder and record this reason
#   warren_context          context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                           inventory's warren_cluster_name, then the current context)
- name: Remove nodes from the cluster one at a time
  hosts: "{{ 'warren_managers:warren_workers' | warren.core.require_hosts(groups) }}"
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  vars:
    remove_answers: >-
      {{ lookup('warren.core.answers', warren_reset_confirm=false, warren_reset_volumes=false,
                remove_keep_volumes=false) }}
    maintain_answers: >-
      {{ lookup('warren.core.answers', maintain_lease_timeout=1800, maintain_drain_timeout=600,
                maintain_move_volumes=false, maintain_break_because='')
         | combine({'maintain_reason': 'removal of ' ~ inventory_hostname}) }}
    # The node ID is preferred, because another host may have taken over the name.
    leave_id: >-
      {{ ansible_facts.warren_host.member.node_id
         | default(warren_node_name | default(inventory_hostname | warren.core.node_name, true)) }}
    leave_name: "{{ leave_node.nodes[0].name | default(leave_id) }}"
    leave_keeps_volumes: "{{ remove_answers.remove_keep_volumes or remove_answers.warren_reset_volumes }}"
    leave_option: remove_keep_volumes
  module_defaults:
    group/warren.core.warren:
      context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
  tasks:
    - name: Stop if an earlier host was lost
      ansible.builtin.import_tasks: tasks/require_earlier_batches.yml

    - name: Require confirmation of the removal
      ansible.builtin.assert:
        that: remove_answers.warren_reset_confirm
        fail_msg: >-
          this playbook removes {{ ansible_play_hosts_all | join(', ') }} from the cluster and uninstalls Warren
          from {{ 'them' if ansible_play_hosts_all | length > 1 else 'it' }}; to confirm, add -e
          warren_reset_confirm=yes
        quiet: true
      tags: [always]

    - name: Require --limit
      ansible.builtin.assert:
        that: ansible_limit | default('') | length > 0
        fail_msg: >-
          refusing to remove every host in the inventory from the cluster; select the hosts to remove, for example
          with --limit {{ inventory_hostname }}. To remove the whole cluster, run reset.yml
        quiet: true
      tags: [always]

    - name: Read the node identity if the host is reachable
      warren.core.warren_preflight:
        foreign_firewalls: ignore
      register: remove_host
      # An unreachable host ends the play unless its errors are ignored as well.
      ignore_unreachable: true
      ignore_errors: true
      failed_when: false

    - name: Drain and remove the node
      ansible.builtin.include_tasks: tasks/leave.yml

    - name: Revoke the etcd access of an unreachable manager
      ansible.builtin.include_role:
        name: warren.core.store
        tasks_from: revoke
      when:
        - remove_host.unreachable | default(false)
        - groups['warren_etcd'] is defined and 'warren_managers' in group_names

    - name: Report that the host stays an etcd member
      ansible.builtin.debug:
        msg: >-
          {{ inventory_hostname }} stays an etcd member; to remove it there as well, run etcd.yml with
          -e etcd_remove={{ inventory_hostname }}
      when: "'warren_etcd' in group_names"

    - name: Uninstall Warren from the host
      ansible.builtin.include_role:
        name: warren.core.reset
      when: not remove_host.unreachable | default(false)
