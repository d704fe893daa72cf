---
# Gate: all managers but `managers_without` take part, and their logs have caught up. Until then no other
# manager may go down. `managers_timeout`: seconds that it may take. One that is 100 entries behind is as
# near as a new manager must be before it votes.
- name: Managers are there
  tags: [always]  # The tags of include_tasks do not apply to the included tasks.
  vars:
    managers_found: "{{ (managers_answer | default({})).cluster | default({}) }}"
    managers_logs: "{{ managers_found.managers | default([]) | selectattr('log', 'defined') }}"
    managers_missing: >-
      {{ ((managers_found.managers | default([]) | rejectattr('reachable'))
          + (managers_logs | rejectattr('log.voter')) + (managers_logs | selectattr('log.lag', 'gt', 100)))
         | map(attribute='name') | unique | difference([managers_without]) }}
  block:
    - name: Managers take part, and have what was decided
      warren.core.warren_cluster_info:
      vars:
        ansible_connection: warren.core.control_node
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
      register: managers_answer
      until: managers_found.leader | default('') | length > 0 and managers_missing | length == 0
      retries: "{{ managers_timeout }}"
      delay: 1
  rescue:
    - name: The play ends, as managers are not well
      ansible.builtin.fail:
        msg: >-
          {{ managers_answer.msg | default('') if managers_found.leader | default('') | length == 0
             else 'managers are unreachable, or their logs have not caught up: '
             ~ managers_missing | join(', ') }};
          no further node is touched. `warren cluster info` shows how they are
