---
# Waits up to `managers_timeout` seconds until all managers except `managers_without` are reachable voters
# whose logs have caught up. No other manager may go down before that. The allowed lag of 100 entries is the
# same that a new manager must reach before it can vote.
# With `managers_removing`, one healthy manager is enough on etcd, so that it can remove several failed ones.
- name: Check the health of the managers
  tags: [always]  # The tags of include_tasks do not apply to the included tasks.
  vars:
    managers_found: "{{ (managers_answer | default({})).cluster | default({}) }}"
    managers_logs: "{{ managers_found.managers | default([]) | selectattr('log', 'defined') }}"
    managers_missing: >-
      {{ ((managers_found.managers | default([]) | rejectattr('reachable'))
          + (managers_logs | rejectattr('log.voter')) + (managers_logs | selectattr('log.lag', 'gt', 100)))
         | map(attribute='name') | unique | difference([managers_without]) }}
    managers_suffice: >-
      {{ managers_missing | length == 0
         or (managers_removing | default(false) and managers_found.store.engine == 'etcd'
             and managers_found.managers | rejectattr('name', 'in', managers_missing + [managers_without])
                 | length > 0) }}
  block:
    - name: Wait until the managers are reachable and have caught up
      warren.core.warren_cluster_info:
      vars:
        ansible_connection: warren.core.control_node
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
      register: managers_answer
      until: managers_found.leader | default('') | length > 0 and managers_suffice
      retries: "{{ managers_timeout }}"
      delay: 1
  rescue:
    - name: Report the unhealthy managers
      ansible.builtin.fail:
        msg: >-
          {{ managers_answer.msg | default('') if managers_found.leader | default('') | length == 0
             else 'managers are unreachable, or their logs have not caught up: '
             ~ managers_missing | join(', ') }};
          the remaining nodes were skipped. Run `warren cluster info` for details
