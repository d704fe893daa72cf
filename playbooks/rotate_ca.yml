---
# Rotates the cluster CA and the identity CA, with all certificates that they issued. The cluster performs the
# rotations without dropping connections; this playbook starts them and waits. See docs/security/cluster-ca.md.
#
#   warren playbook rotate-ca                               # users have seven days to renew
#   warren playbook rotate-ca -e warren_ca_overlap=0s       # retire the old CA immediately
#   warren playbook rotate-ca -e warren_ca_max_age=365d
#   warren playbook rotate-ca -e warren_ca_kind=identity    # only the CA of tasks
#
# Variables:
#   warren_ca_kind     which CA to rotate: cluster, identity or both (default: both)
#   warren_ca_overlap  how long users have to renew their certificates (default: 7d)
#   warren_ca_identity_overlap  time before the new identity CA starts signing (default: 0s)
#   warren_ca_max_age  rotate a CA only if it is older than this (default: 0s, always)
#   warren_ca_timeout  seconds to wait for each CA (default: 900)
#   warren_context     context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                      inventory's warren_cluster_name, then the current context)
- name: Rotate the cluster CA and the identity CA
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    ca_answers: >-
      {{ lookup('warren.core.answers', warren_ca_overlap='7d', warren_ca_max_age='0s',
                warren_ca_timeout=900, warren_ca_kind='both', warren_ca_identity_overlap='0s') }}
  tasks:
    - name: Require a valid warren_ca_kind
      ansible.builtin.assert:
        that: ca_answers.warren_ca_kind | lower in ['both', 'cluster', 'identity']
        fail_msg: "warren_ca_kind must be cluster, identity or both, not {{ ca_answers.warren_ca_kind }}"
        quiet: true

    - name: Rotate the cluster CA
      warren.core.warren_ca:
        overlap: "{{ ca_answers.warren_ca_overlap }}"
        max_age: "{{ ca_answers.warren_ca_max_age }}"
        wait_timeout: "{{ ca_answers.warren_ca_timeout }}"
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
      register: ca_result
      when: ca_answers.warren_ca_kind | lower != 'identity'

    - name: Show the rotation status
      ansible.builtin.debug:
        msg: "{{ ca_text }}"
      vars:
        ca_text: >-
          {{ ('the old CA will be retired at ' ~ ca_result.ca_rotation.users_until) if ca_result.ca_rotation
             else 'the CA ' ~ ('would be' if ansible_check_mode else 'was') ~ ' rotated'
             if ca_result is changed else 'the CA is not old enough to rotate' }}
      when: ca_result is not skipped

    - name: Rotate the identity CA
      warren.core.warren_identity_ca:
        overlap: "{{ ca_answers.warren_ca_identity_overlap }}"
        max_age: "{{ ca_answers.warren_ca_max_age }}"
        wait_timeout: "{{ ca_answers.warren_ca_timeout }}"
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
      register: ca_identity_result
      when: ca_answers.warren_ca_kind | lower != 'cluster'

    - name: Show the status of the identity CA
      ansible.builtin.debug:
        msg: "{{ ca_text }}"
      vars:
        ca_identity: "{{ ca_identity_result.ca }}"
        ca_text: >-
          {{ 'the cluster has no identity CA' if not ca_identity.exists
             else ('the new identity CA starts signing at ' ~ ca_identity.rotation.overlap_until)
             if ca_identity.rotation and ca_identity.rotation.overlap_until
             else 'the identity CA is being rotated' if ca_identity.rotation
             else 'the identity CA ' ~ ('would be' if ansible_check_mode else 'was') ~ ' rotated'
             if ca_identity_result is changed else 'no rotation of the identity CA was started' }}
      when: ca_identity_result is not skipped
