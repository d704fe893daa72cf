---
# Removes a service from the cluster and waits until its last task has stopped.
#
#   warren playbook remove-service -e service_name=web
#
# Variables:
#   service_name         name of the service
#   remove_wait          wait until the service is removed (default: true)
#   remove_wait_timeout  seconds to wait before failing (default: 300)
#   warren_context       context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                        inventory's warren_cluster_name, then the current context)
- name: Remove a service
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    remove_answers: >-
      {{ lookup('warren.core.answers', remove_wait=true, remove_wait_timeout=300) }}
  tasks:
    - name: Remove the service
      warren.core.warren_service:
        name: "{{ service_name }}"
        state: absent
        wait: "{{ remove_answers.remove_wait }}"
        wait_timeout: "{{ remove_answers.remove_wait_timeout }}"
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
