---
# Promotes a rollout that is waiting for approval: advances a canary to its next step, or switches the traffic
# of a blue/green rollout. Then waits until the rollout finishes or needs approval again.
#
#   warren playbook promote -e service_name=web
#   warren playbook promote -e service_name=web -e promote_full=true    # promote all steps
#
# Variables (set them as extra variables or in an AWX survey):
#   service_name          name of the service
#   rollout_id            promote only this rollout; deploy-service.yml passes the ID to later jobs (default:
#                         the latest rollout)
#   promote_step          promote only from this canary step; if the rollout is past it, nothing changes
#   promote_full          promote through all remaining steps (default: false)
#   promote_weight        hold a canary at this percentage of the traffic instead of advancing it
#   promote_wait          wait for the result (default: true)
#   promote_wait_timeout  seconds to wait before failing (default: 600)
#   warren_context        context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                         inventory's warren_cluster_name, then the current context)
- name: Promote a rollout
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    promote_answers: >-
      {{ lookup('warren.core.answers', promote_full=false, promote_weight='', promote_wait=true,
                promote_wait_timeout=600) }}
  tasks:
    - name: Promote the rollout
      warren.core.warren_rollout:
        service: "{{ service_name }}"
        rollout_id: "{{ rollout_id | default(omit, true) }}"
        state: promoted
        step: "{{ promote_step | default(omit, true) }}"
        full: "{{ promote_answers.promote_full }}"
        weight: "{{ promote_answers.promote_weight | string | default(omit, true) }}"
        wait: "{{ promote_answers.promote_wait }}"
        wait_timeout: "{{ promote_answers.promote_wait_timeout }}"
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
      register: promote_result

    - name: Show the rollout state
      ansible.builtin.debug:
        msg: >-
          {{ service_name }}: revision {{ promote_result.rollout.to_revision }}
          {{ 'would be' if ansible_check_mode else 'is' }} {{ promote_result.rollout.state }}
