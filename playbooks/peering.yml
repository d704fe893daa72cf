---
# Peers two clusters, so that they can share services, secrets and configs. It also repairs, pauses or removes their
# peering. Each cluster needs a border node and a context on this machine. See docs/networking/peering.md.
#
#   warren playbook peering -e warren_peering_acceptor=west -e warren_peering_dialer=east
#   warren playbook peering -e warren_peering_acceptor=west -e warren_peering_dialer=east --check --diff
#
# Variables:
#   warren_peering_acceptor  context of the cluster that accepts connections (required)
#   warren_peering_dialer    context of the cluster that opens them, which may be behind NAT (required)
#   warren_peering_state     present, paused or absent (default: present)
#   warren_peering_acceptor_name  name that the dialer uses for the acceptor (default: its context)
#   warren_peering_dialer_name    name that the acceptor uses for the dialer (default: its context)
#   warren_peering_manager_addresses  addresses at which the dialer reaches the acceptor's managers (default: unchanged,
#                            at first their own)
#   warren_peering_timeout   seconds to wait for a link (default: 60)
- name: Peer two clusters
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    peering_answers: >-
      {{ lookup('warren.core.answers', warren_peering_acceptor='', warren_peering_dialer='',
                warren_peering_state='present', warren_peering_acceptor_name='', warren_peering_dialer_name='',
                warren_peering_manager_addresses=[], warren_peering_timeout=60) }}
    peering_state: "{{ peering_answers.warren_peering_state | lower }}"
    peering_addresses: "{{ peering_answers.warren_peering_manager_addresses }}"
    # Each cluster's peering has the name of the other cluster.
    peering_acceptor:
      context: "{{ peering_answers.warren_peering_acceptor }}"
      peer: "{{ peering_answers.warren_peering_dialer_name or peering_answers.warren_peering_dialer }}"
    peering_dialer:
      context: "{{ peering_answers.warren_peering_dialer }}"
      peer: "{{ peering_answers.warren_peering_acceptor_name or peering_answers.warren_peering_acceptor }}"
    peering_sides: ["{{ peering_acceptor }}", "{{ peering_dialer }}"]
  tasks:
    - name: Require two contexts and a valid warren_peering_state
      ansible.builtin.assert:
        that:
          - peering_acceptor.context | string | length > 0 and peering_dialer.context | string | length > 0
          - peering_acceptor.context != peering_dialer.context
          - peering_state in ['present', 'paused', 'absent']
        fail_msg: >-
          {{ 'Set warren_peering_acceptor and warren_peering_dialer to the contexts of two different clusters.'
             if peering_state in ['present', 'paused', 'absent']
             else 'warren_peering_state must be present, paused or absent, not ' ~ peering_state }}
        quiet: true

    - name: Pause or remove the peering
      when: peering_state != 'present'
      block:
        - name: Check that both clusters allow the change
          warren.core.warren_peering:
            context: "{{ item.context }}"
            name: "{{ item.peer }}"
            state: "{{ peering_state }}"
          loop: "{{ peering_sides }}"
          loop_control:
            label: "{{ item.context }}"
          check_mode: true
          diff: false
          changed_when: false

        - name: Change the peering in both clusters
          warren.core.warren_peering:
            context: "{{ item.context }}"
            name: "{{ item.peer }}"
            state: "{{ peering_state }}"
          loop: "{{ peering_sides }}"
          loop_control:
            label: "{{ item.context }}"

    - name: Create or repair the peering
      when: peering_state == 'present'
      ansible.builtin.import_tasks: tasks/peer.yml
