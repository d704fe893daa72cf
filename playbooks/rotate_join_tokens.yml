---
# Revokes old join tokens and optionally creates a new one. Nodes that have joined need no token, and site.yml
# creates its own. A second run within `join_token_max_age` changes nothing. See docs/security/key-rotation.md.
#
#   warren playbook rotate-join-tokens --check
#   warren playbook rotate-join-tokens -e join_token_max_age=0s    # revoke all, such as after a leak
#   warren playbook rotate-join-tokens -e join_token_dest=/root/worker.token
#
# Variables (set them as extra variables or in an AWX survey):
#   join_token_max_age  revoke only tokens older than this (default: 1h, which spares those of a running
#                       site.yml)
#   join_token_dest     file on the control node to write a new token to, unless it has a recent one; without
#                       it, no token is created
#   join_token_role     role that the new token grants: worker or manager (default: worker)
#   join_token_valid    lifetime of the new token (default: 30d)
#   warren_context      context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                       inventory's warren_cluster_name, then the current context)
- name: Rotate join tokens
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    join_token_answers: >-
      {{ lookup('warren.core.answers', join_token_max_age='1h', join_token_dest='',
                join_token_role='worker', join_token_valid='30d') }}
  tasks:
    - name: Revoke old tokens and create a new one if requested
      ansible.builtin.script:
        cmd: >-
          join_tokens.py --context {{ lookup('warren.core.context_name') | quote }}
          {{ '--dry-run' if ansible_check_mode else '' }}
          --max-age {{ join_token_answers.join_token_max_age | quote }}
          --dest {{ join_token_answers.join_token_dest | quote }}
          --role {{ join_token_answers.join_token_role | quote }}
          --valid {{ join_token_answers.join_token_valid | quote }}
        executable: "{{ ansible_playbook_python }}"
      check_mode: false
      register: join_token_done
      changed_when: join_token_done.stdout | trim | length > 0
      failed_when: false

    - name: Check that the rotation succeeded
      ansible.builtin.assert:
        that: join_token_done.rc == 0
        fail_msg: "{{ (join_token_done.stderr | default('', true) or join_token_done.msg | default('')) | trim }}"
        quiet: true

    - name: Show the revoked and created tokens
      ansible.builtin.debug:
        msg: "{{ join_token_done.stdout_lines or ['no token is old enough to revoke'] }}"
