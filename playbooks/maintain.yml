---
# Takes hosts down, one after another: each gives up its tasks first, is rebooted, or has your own
# tasks run on it, and takes tasks again. No other play that holds the same lease takes down another
# meanwhile. A node that cannot give up its tasks in time takes tasks again, and the play ends. See
# docs/maintenance.md.
#
#   ansible-playbook -i inventory maintain.yml -e maintain_nodes=w1,w2
#   ansible-playbook -i inventory maintain.yml -e maintain_nodes=w1 -e maintain_tasks=examples/maintenance-tasks.yml
#
# Variables (all may be extra variables or an AWX survey):
#   maintain_nodes          names of the nodes, in order
#   maintain_tasks          file with a list of tasks for each host, relative to the working directory
#                           (default: reboot it)
#   maintain_reason         why, for those who wait meanwhile (maintenance)
#   maintain_lease_timeout  seconds to wait while another play takes hosts down (1800)
#   maintain_drain_timeout  seconds that a node has to give up its tasks (600)
#   maintain_drain_deadline  after which its tasks stop, whether or not others have taken over, such
#                           as 5m (default: never)
#   maintain_ready_timeout  seconds that it has to be ready again (300)
#   maintain_break_because  take the lease from who has it, for this reason
#   warren_context          name of the cluster's context (default: WARREN_ENDPOINTS or
#                           WARREN_CONTEXT, then the inventory's warren_cluster_name, then the
#                           current context)
#
# The inventory has the nodes: the hosts whose warren_node_name, or else whose own name, is the node's.
- name: Maintain hosts
  hosts: localhost
  gather_facts: false
  vars:
    maintain_environment: >-
      {{ query('ansible.builtin.env', 'WARREN_ENDPOINTS', 'WARREN_CONTEXT') | join }}
    maintain_context: "{{ '' if maintain_environment else warren_cluster_name | default('') }}"
    maintain_answers: >-
      {{ lookup('warren.core.answers', maintain_nodes=[], maintain_tasks='',
                maintain_reason='maintenance', maintain_lease_timeout=1800,
                maintain_drain_timeout=600, maintain_drain_deadline='', maintain_ready_timeout=300,
                maintain_break_because='') }}
  module_defaults:
    group/warren.core.warren:
      context: "{{ warren_context | default(maintain_context, true) | default(omit, true) }}"
  tasks:
    - name: Nodes are named, and hosts of the inventory
      ansible.builtin.assert:
        that:
          - maintain_answers.maintain_nodes | length > 0
          - maintain_hosts | length > 0
        fail_msg: name nodes in maintain_nodes
        quiet: true
      vars:
        maintain_hosts: >-
          {{ maintain_answers.maintain_nodes | map('warren.core.host_of_node', groups, hostvars) | list }}

    - name: Check maintain_tasks
      ansible.builtin.include_tasks: tasks/check_task_file.yml
      vars:
        task_file: "{{ maintain_answers.maintain_tasks }}"
        task_file_variable: maintain_tasks
        maintain_node: "{{ maintain_answers.maintain_nodes | first }}"
      when: task_file | length > 0

    - name: They are maintained
      ansible.builtin.include_tasks: tasks/maintain_nodes.yml
