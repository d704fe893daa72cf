---
# Sets a new value for a secret, rolls out the services that track its latest version, and waits for them. If
# a service's tasks fail with the new value, the service is rolled back to the previous version and the
# playbook fails with the reason. An unchanged value changes nothing. See docs/deploy/secrets.md.
#
#   warren playbook rotate-secret -e @examples/secret.yml --ask-vault-pass
#   warren playbook rotate-secret -e secret_name=web-tls -e secret_src=/etc/ssl/private/web.key
#
# Never pass a value with -e on the command line, where other users can see it. Put it in a file encrypted
# with Ansible Vault, or fetch it with a lookup.
#
# Variables:
#   secret_name           name of the secret
#   secret_value          the new value; set only one of this, secret_value_base64 and secret_src
#   secret_value_base64   the new value in base64
#   secret_src            file on the control node that contains the new value
#   secret_labels         labels of the secret (default: unchanged)
#   secret_keep_versions  number of recent versions to retain (default: unchanged)
#   secret_wait           wait for the rollouts (default: true)
#   secret_wait_timeout   seconds to wait before failing (default: 300)
#   warren_context        context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                         inventory's warren_cluster_name, then the current context)
- name: Rotate a secret
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    secret_answers: >-
      {{ lookup('warren.core.answers', secret_wait=true, secret_wait_timeout=300) }}
  tasks:
    - name: Update the secret
      warren.core.warren_secret:
        name: "{{ secret_name }}"
        value: "{{ secret_value | default(omit, true) }}"
        value_base64: "{{ secret_value_base64 | default(omit, true) }}"
        src: "{{ secret_src | default(omit, true) }}"
        labels: >-
          {{ omit if secret_labels | default('') | string | trim in ['', 'None']
             else lookup('warren.core.answers', secret_labels={}).secret_labels }}
        keep_versions: "{{ secret_keep_versions | default(omit, true) }}"
        wait: "{{ secret_answers.secret_wait }}"
        wait_timeout: "{{ secret_answers.secret_wait_timeout }}"
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
      register: secret_result

    - name: Show the secret version and the updated services
      ansible.builtin.debug:
        msg: >-
          {{ ([secret_name ~ (': would have' if ansible_check_mode else ':') ~ ' version ' ~ secret_result.number]
              + secret_result.rollout_states | dictsort | map('join', ': rollout ') | list) | join(', ') }}
