---
# This runs last, so that a new cluster is complete, and a restored one is unlocked.
- name: Apply the notification settings and their secrets
  warren.core.warren_apply:
    context: "{{ warren_cluster_name }}"
    secrets: >-
      {{ __cluster_notifications.warren_notification_urls | dict2items(key_name='name') }}
    cluster: >-
      {{ {'notifications': __cluster_notifications.warren_notifications}
         if warren_notifications is defined else omit }}
  delegate_to: localhost
  run_once: true
  vars:
    __cluster_notifications: >-
      {{ lookup('warren.core.answers', warren_notifications={}, warren_notification_urls={}) }}
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  when:
    - warren_notifications is defined or warren_notification_urls is defined
    - not (ansible_check_mode and __cluster_unreachable)
