---
# Restarts one manager for the handlers, unless that could cost the quorum.
- name: Require the earlier restarts of managers to have succeeded
  ansible.builtin.assert:
    that: __agent_managers_lost | length == 0
    fail_msg: >-
      the manager on {{ inventory_hostname }} was not restarted, because {{ __agent_managers_lost | join(', ') }}
      failed or became unreachable; when all managers are healthy, run the playbook again
    quiet: true
  vars:
    __agent_managers_lost: "{{ __agent_managers_before | difference(__agent_live_managers) | sort }}"

- name: Restart warren-manager
  ansible.builtin.systemd_service:
    name: warren-manager.service
    state: restarted

# A locked manager could not decrypt secrets if it became the leader. This runs on the control node, because
# module arguments, and so the passphrase, would briefly be stored in a file on the host.
- name: Unlock the restarted manager
  warren.core.warren_autolock:
    context: "{{ warren_cluster_name }}"
    passphrase: "{{ warren_cluster_unlock_key }}"
  delegate_to: localhost
  no_log: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __agent_unlocked
  failed_when: __agent_unlocked.path | default('') == 'unlock key'
  when: warren_cluster_unlock_key | length > 0
