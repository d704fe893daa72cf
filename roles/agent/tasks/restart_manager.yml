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

# Without an answer, there is no quorum to lose, or this manager is not part of it. A cluster of one or two
# managers loses its quorum at each restart, so only a missing manager prevents one.
- name: Check that the quorum does not depend on this manager
  vars:
    __agent_now: "{{ (__agent_quorum | default({})).cluster | default({}) }}"
    __agent_all: "{{ __agent_now.managers | default([]) }}"
    __agent_voters: >-
      {{ __agent_all | reject('in', __agent_all | selectattr('log', 'defined') | rejectattr('log.voter')) }}
    __agent_missing: "{{ __agent_voters | rejectattr('reachable') | map(attribute='name') }}"
    __agent_present: "{{ __agent_voters | selectattr('reachable') | map(attribute='name') }}"
    __agent_is_needed: >-
      {{ __agent_missing | length > 0 and __agent_name is in __agent_present
         and __agent_present | length == (1 if __agent_now.store.engine == 'etcd'
                                          else __agent_voters | length // 2 + 1) }}
  block:
    - name: Wait until enough other managers are reachable
      warren.core.warren_cluster_info:
        endpoints: [unix:///run/warren/warren.sock]
      vars:
        ansible_python_interpreter: /opt/warren/venv/bin/python
      register: __agent_quorum
      until: not __agent_is_needed
      retries: "{{ __agent_quorum_retries }}"
      delay: 1
      failed_when: false
      ignore_errors: true  # noqa: ignore-errors (the next task explains a timeout)
      when: __agent_leader != ''

    - name: Require a quorum without this manager
      ansible.builtin.assert:
        that: not __agent_is_needed
        fail_msg: >-
          the manager on {{ inventory_hostname }} was not restarted, because the cluster would lose its quorum
          while {{ __agent_missing | join(', ') }} cannot be reached; repair or remove the missing managers, and
          run the playbook again
        quiet: true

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
