---
# Takes hosts out of the cluster, one after another: each gives up its tasks first, then nothing of Warren
# is left on it. One that is off is only forgotten. Needs -e warren_reset_confirm=yes. Take the hosts out
# of the inventory afterwards. See docs/day-two.md.
#
#   ansible-playbook -i inventory remove-node.yml --limit w4 -e warren_reset_confirm=yes --check --diff
#   ansible-playbook -i inventory remove-node.yml --limit w4 -e warren_reset_confirm=yes
#
# Variables (all may be extra variables or an AWX survey):
#   warren_reset_confirm    yes: it is meant
#   warren_reset_volumes    yes: delete local volumes, too; without it, a node that has any is refused
#   remove_keep_volumes     yes: go on all the same, and leave the volumes on the host's disk
#   maintain_lease_timeout  seconds to wait while another play takes hosts down (1800)
#   maintain_drain_timeout  seconds that a node has to give up its tasks (600)
#   maintain_break_because  take the lease from who has it, for this reason
#   warren_context          name of the cluster's context (default: WARREN_ENDPOINTS or
#                           WARREN_CONTEXT, then the inventory's warren_cluster_name, then the
#                           current context)
- name: Nodes leave the cluster, one after another
  hosts: warren_managers:warren_workers
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  vars:
    remove_environment: >-
      {{ query('ansible.builtin.env', 'WARREN_ENDPOINTS', 'WARREN_CONTEXT') | join }}
    remove_context: "{{ '' if remove_environment else warren_cluster_name | default('') }}"
    remove_answers: >-
      {{ lookup('warren.core.answers', warren_reset_confirm=false, warren_reset_volumes=false,
                remove_keep_volumes=false) }}
    maintain_answers: >-
      {{ lookup('warren.core.answers', maintain_lease_timeout=1800, maintain_drain_timeout=600,
                maintain_break_because='')
         | combine({'maintain_reason': 'removal of ' ~ inventory_hostname}) }}
    # By its id: another host may have its name by now.
    leave_id: >-
      {{ ansible_facts.warren_host.member.node_id
         | default(warren_node_name | default(inventory_hostname | warren.core.node_name, true)) }}
    leave_name: "{{ leave_node.nodes[0].name | default(leave_id) }}"
    leave_keeps_volumes: "{{ remove_answers.remove_keep_volumes or remove_answers.warren_reset_volumes }}"
    leave_option: remove_keep_volumes
  module_defaults:
    group/warren.core.warren:
      context: "{{ warren_context | default(remove_context, true) | default(omit, true) }}"
  tasks:
    - name: The removal is meant
      ansible.builtin.assert:
        that: remove_answers.warren_reset_confirm
        fail_msg: >-
          this takes {{ ansible_play_hosts_all | join(', ') }} out of the cluster and removes Warren from
          {{ 'them' if ansible_play_hosts_all | length > 1 else 'it' }}; to do so, add
          -e warren_reset_confirm=yes
        quiet: true
      tags: [always]

    - name: Hosts are named
      ansible.builtin.assert:
        that: ansible_limit | default('') | length > 0
        fail_msg: >-
          this would take every host of the inventory out of the cluster: name those that are meant, such as
          --limit {{ inventory_hostname }}. To remove the whole cluster, run reset.yml
        quiet: true
      tags: [always]

    - name: Host says which node it is, if it is there
      warren.core.warren_preflight:
        foreign_firewalls: ignore
      register: remove_host
      # A host that is off does not end the play, if its errors are ignored.
      ignore_unreachable: true
      ignore_errors: true
      failed_when: false

    - name: The node leaves
      ansible.builtin.include_tasks: tasks/leave.yml

    - name: Host holds nothing of Warren
      ansible.builtin.include_role:
        name: warren.core.reset
      when: not remove_host.unreachable | default(false)
