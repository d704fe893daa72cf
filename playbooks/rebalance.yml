---
# Moves tasks to nodes that have joined or come back, a few tasks of each service at a time. See
# docs/operate/maintenance.md.
#
#   warren playbook rebalance --check --diff    # show what would move
#   warren playbook rebalance
#
# Variables (set them as extra variables or in an AWX survey):
#   rebalance_budget        maximum number of tasks to move (default: 10 percent of all tasks)
#   rebalance_wait_timeout  seconds to wait for a task to be ready on its new node (default: 300)
#   warren_context          context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                           inventory's warren_cluster_name, then the current context)
- name: Rebalance tasks
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    rebalance_answers: "{{ lookup('warren.core.answers', rebalance_wait_timeout=300) }}"
  tasks:
    - name: Spread tasks evenly across the nodes
      warren.core.warren_rebalance:
        budget: "{{ rebalance_budget | default(omit, true) }}"
        wait_timeout: "{{ rebalance_answers.rebalance_wait_timeout }}"
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
      register: rebalance_result

    - name: Show the number of moved tasks
      ansible.builtin.debug:
        msg: >-
          {{ [rebalance_result.moves | length ~ (' tasks would move' if ansible_check_mode else ' tasks moved')]
             + rebalance_result.waiting }}
