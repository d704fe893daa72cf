---
# Rotates the WireGuard keys of nodes. The cluster rotates one node at a time without packet loss; this
# playbook starts the rotation and waits. See docs/security/key-rotation.md.
#
#   warren playbook rotate-mesh-keys
#   warren playbook rotate-mesh-keys -e warren_mesh_key_max_age=90d
#   warren playbook rotate-mesh-keys -e '{"warren_mesh_key_nodes": ["w1"]}'
#
# Variables:
#   warren_mesh_key_nodes    names of the nodes (default: all)
#   warren_mesh_key_max_age  rotate only keys older than this (default: 0s, all keys)
#   warren_mesh_key_timeout  seconds to wait until all new keys are in use (default: 900)
#   warren_context           context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                            inventory's warren_cluster_name, then the current context)
- name: Rotate mesh keys
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    mesh_keys_answers: >-
      {{ lookup('warren.core.answers', warren_mesh_key_nodes=[], warren_mesh_key_max_age='0s',
                warren_mesh_key_timeout=900) }}
  tasks:
    - name: Rotate the WireGuard keys
      warren.core.warren_mesh_keys:
        nodes: "{{ mesh_keys_answers.warren_mesh_key_nodes }}"
        max_age: "{{ mesh_keys_answers.warren_mesh_key_max_age }}"
        wait_timeout: "{{ mesh_keys_answers.warren_mesh_key_timeout }}"
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
      register: mesh_keys_result

    - name: Show the nodes with rotated keys
      ansible.builtin.debug:
        msg: >-
          mesh keys {{ 'that would be rotated' if ansible_check_mode else 'rotated' }}:
          {{ mesh_keys_result.nodes | join(', ') | default('none', true) }}
