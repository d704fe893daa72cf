---
# Re-encrypts every version of every secret with a new data key, under a new key-encryption key. Values and
# services are not affected. The cluster re-encrypts a few versions at a time; after an interruption, run the
# playbook again to wait for the rotation in progress. See docs/security/key-rotation.md.
#
#   warren playbook rotate-secrets-key
#   warren playbook rotate-secrets-key -e secrets_key_max_age=90d
#
# Variables:
#   secrets_key_max_age  rotate only if the key is older than this (default: 0s, always)
#   secrets_key_timeout  seconds to wait until all secrets are re-encrypted (default: 300)
#   warren_context       context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                        inventory's warren_cluster_name, then the current context)
- name: Rotate the encryption keys of secrets
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    secrets_key_answers: >-
      {{ lookup('warren.core.answers', secrets_key_max_age='0s', secrets_key_timeout=300) }}
  tasks:
    - name: Re-encrypt the secrets with new keys
      warren.core.warren_secret_keys:
        max_age: "{{ secrets_key_answers.secrets_key_max_age }}"
        wait_timeout: "{{ secrets_key_answers.secrets_key_timeout }}"
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
      register: secrets_key_result

    - name: Show the number of re-encrypted versions
      ansible.builtin.debug:
        msg: >-
          {{ secrets_key_result.get('keys').versions | default(0) if secrets_key_result is changed
             else 0 }} versions {{ 'would be' if ansible_check_mode else 'were' }} re-encrypted
