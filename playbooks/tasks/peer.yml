---
# Brings the peering of `peering_acceptor` and `peering_dialer` into working order. A new invitation is needed unless
# both clusters know the same credential, and the dialer can connect with it.
- name: Establish or repair the peering
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  block:
    - name: Read the peering in both clusters
      warren.core.warren_peering_info:
        context: "{{ item.context }}"
        name: "{{ item.peer }}"
      loop: "{{ peering_sides }}"
      loop_control:
        label: "{{ item.context }}"
      register: peering_found

    - name: Resume a paused peering
      warren.core.warren_peering:
        context: "{{ item.item.context }}"
        name: "{{ item.item.peer }}"
        wait: false
      loop: "{{ peering_found.results | selectattr('exists') | selectattr('peerings.0.state', '==', 'paused') }}"
      loop_control:
        label: "{{ item.item.context }}"
      register: peering_resumed

    - name: Give the dialer time to connect
      warren.core.warren_peering_info:
        context: "{{ peering_dialer.context }}"
        name: "{{ peering_dialer.peer }}"
      register: peering_probed
      until: >-
        peering_probed is failed or peering_probed.peerings | selectattr('state', '==', 'connected') | length > 0
        or (ansible_check_mode and peering_resumed is changed) or peering_probed.attempts | default(0) > 8
      retries: 10
      delay: 1
      vars:
        peering_ids: "{{ peering_found.results | map(attribute='peerings') | flatten | map(attribute='access_id') }}"
      when: peering_ids | select | length == 2 and peering_ids[0] == peering_ids[1]

    - name: Exchange an invitation
      when: >-
        peering_probed is skipped
        or (peering_probed.peerings[0].state != 'connected' and not (ansible_check_mode and peering_resumed is changed))
        or (peering_addresses | length > 0
            and peering_addresses | unique | sort != peering_found.results[0].peerings[0].manager_addresses | sort)
      block:
        # The token from check mode has no secret. It lets the dialer find a problem before anything has changed.
        - name: Check that the acceptor can invite the dialer
          warren.core.warren_peering:
            context: "{{ peering_acceptor.context }}"
            name: "{{ peering_acceptor.peer }}"
            state: invited
            force: true
            manager_addresses: "{{ peering_addresses or omit }}"
          register: peering_preview
          check_mode: true
          diff: false
          changed_when: false

        - name: Check that the dialer can accept the invitation
          warren.core.warren_peering:
            context: "{{ peering_dialer.context }}"
            name: "{{ peering_dialer.peer }}"
            token: "{{ peering_preview.token }}"
          check_mode: true
          diff: false
          changed_when: false

        - name: Invite the dialer
          warren.core.warren_peering:
            context: "{{ peering_acceptor.context }}"
            name: "{{ peering_acceptor.peer }}"
            state: invited
            force: true
            manager_addresses: "{{ peering_addresses or omit }}"
          register: peering_invitation
          no_log: "{{ not ansible_check_mode }}"
          failed_when: false

        - name: Report why the invitation failed
          ansible.builtin.fail:
            msg: "{{ peering_invitation.msg }}"
          when: peering_invitation.token is undefined

        - name: Accept the invitation
          warren.core.warren_peering:
            context: "{{ peering_dialer.context }}"
            name: "{{ peering_dialer.peer }}"
            token: "{{ peering_invitation.token }}"
            wait: false

    - name: Wait for a link
      warren.core.warren_peering:
        context: "{{ item.context }}"
        name: "{{ item.peer }}"
        wait_timeout: "{{ peering_answers.warren_peering_timeout }}"
      loop: "{{ peering_sides | reverse }}"
      loop_control:
        label: "{{ item.context }}"
      when: not ansible_check_mode
