---
# Maintains hosts one at a time: drains the node, reboots the host or runs your tasks on it, and restores the
# node's availability. A lease keeps other plays from taking another host down at the same time. If a node
# does not drain in time, its availability is restored and the play fails. See docs/operate/maintenance.md.
#
#   warren playbook maintain -e maintain_nodes=w1,w2
#   warren playbook maintain -e maintain_nodes=w1 \
#     -e maintain_tasks=examples/maintenance-tasks.yml
#
# Variables (set them as extra variables or in an AWX survey):
#   maintain_nodes           names of the nodes, in the order to maintain them
#   maintain_tasks           Ansible task file (not a playbook) to run on each host, relative to the working
#                            directory (default: reboot the host)
#   maintain_reason          reason to show to plays that wait for the lease (default: maintenance)
#   maintain_lease_timeout   seconds to wait for another play to release the maintenance lease (default: 1800)
#   maintain_drain_timeout   seconds to wait for a node to drain (default: 600)
#   maintain_drain_deadline  time after which the node's tasks are stopped even without running replacements,
#                            such as 5m (default: never)
#   maintain_move_volumes    if yes, move each node's local volumes to other nodes instead of stopping their tasks
#   maintain_ready_timeout   seconds to wait for a node to be ready again (default: 300)
#   maintain_break_because   if set, take the lease from its current holder and record this reason
#   warren_context           context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                            inventory's warren_cluster_name, then the current context)
#
# Each node must be in the inventory, as a host whose warren_node_name (by default, its inventory name) is the
# node's name.
- name: Maintain hosts
  hosts: localhost
  gather_facts: false
  vars:
    maintain_answers: >-
      {{ lookup('warren.core.answers', maintain_nodes=[], maintain_tasks='',
                maintain_reason='maintenance', maintain_lease_timeout=1800,
                maintain_drain_timeout=600, maintain_drain_deadline='', maintain_ready_timeout=300,
                maintain_move_volumes=false, maintain_break_because='') }}
  module_defaults:
    group/warren.core.warren:
      context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
  tasks:
    - name: Check that maintain_nodes lists hosts in the inventory
      ansible.builtin.assert:
        that:
          - maintain_answers.maintain_nodes | length > 0
          - maintain_hosts | length > 0
        fail_msg: maintain_nodes is empty; list the nodes to maintain, for example with -e maintain_nodes=w1,w2
        quiet: true
      vars:
        maintain_hosts: >-
          {{ maintain_answers.maintain_nodes | map('warren.core.host_of_node', groups, hostvars) | list }}

    - name: Validate maintain_tasks
      ansible.builtin.include_tasks: tasks/check_task_file.yml
      vars:
        task_file: "{{ maintain_answers.maintain_tasks }}"
        task_file_variable: maintain_tasks
        maintain_node: "{{ maintain_answers.maintain_nodes | first }}"
      when: task_file | length > 0

    - name: Maintain the nodes
      ansible.builtin.include_tasks: tasks/maintain_nodes.yml
