---
# Rolls back a service. A rollout in progress is reversed; otherwise the service returns to the previous good
# revision, or to the one that you specify. Running it twice without a revision rolls back only once.
#
#   warren playbook rollback -e service_name=web
#   warren playbook rollback -e service_name=web -e rollback_revision=4 --check --diff
#
# Variables (set them as extra variables or in an AWX survey):
#   service_name           name of the service
#   rollback_revision      a retained revision to return to (default: the previous good revision)
#   rollback_reason        reason to record with the rollback
#   rollback_wait          wait until only that revision is running (default: true)
#   rollback_wait_timeout  seconds to wait before failing (default: 600)
#   warren_context         context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                          inventory's warren_cluster_name, then the current context)
- name: Roll back a service
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    rollback_answers: >-
      {{ lookup('warren.core.answers', rollback_wait=true, rollback_wait_timeout=600) }}
  tasks:
    - name: Roll back to the earlier revision
      warren.core.warren_rollout:
        service: "{{ service_name }}"
        state: rolled_back
        revision: "{{ rollback_revision | default(omit, true) }}"
        reason: "{{ rollback_reason | default(omit, true) }}"
        wait: "{{ rollback_answers.rollback_wait }}"
        wait_timeout: "{{ rollback_answers.rollback_wait_timeout }}"
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
      register: rollback_result

    - name: Show the rollout state
      ansible.builtin.debug:
        msg: >-
          {{ service_name }}: from revision {{ rollback_result.rollout.from_revision }}
          to {{ rollback_result.rollout.to_revision }},
          {{ ('would be ' if ansible_check_mode else '') ~ rollback_result.rollout.state }}
