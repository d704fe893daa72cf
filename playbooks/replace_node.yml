---
# Replaces a node with a new host, which takes over the node's name, labels, availability, weight and
# keepalives. The old host can be a manager or a worker, and up or down; if it is up, it is drained first.
# In the inventory, replace the old host with the new one under the same node name. A host that is already
# the node is skipped. See docs/operate/nodes.md.
#
#   warren playbook replace-node --limit w1 --check --diff
#   warren playbook replace-node --limit w1
#
# Variables (set them as extra variables or in an AWX survey):
#   replace_volumes         if yes, replace the node even if it has local volumes. Their tasks wait until
#                           you restore their data with restore-volume.yml, or release them
#   maintain_lease_timeout  seconds to wait for another play to release the maintenance lease (default: 1800)
#   maintain_drain_timeout  seconds to wait for a node to drain (default: 600)
#   maintain_move_volumes   if yes, move the node's local volumes to other nodes during the drain
#   maintain_break_because  if set, take the lease from its current holder and record this reason
#   warren_context          context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                           inventory's warren_cluster_name, then the current context)
- name: Run preflight checks
  hosts: "{{ 'warren_managers:warren_workers' | warren.core.require_hosts(groups) }}"
  gather_facts: false
  vars: &answers
    replace_answers: "{{ lookup('warren.core.answers', replace_volumes=false) }}"
    replace_name: "{{ warren_node_name | default(inventory_hostname | warren.core.node_name, true) }}"
    replace_is_member: "{{ ansible_facts.warren_host.member | length > 0 }}"
    # The old node's settings are saved on the new host until all are applied, so that an interrupted run can
    # resume.
    replace_note: /var/lib/warren-replaces.json
    replace_noted: "{{ (replace_slurped.content | default('') | b64decode) | default('{}', true) | from_json }}"
    replace_found: "{{ replace_old.nodes | first | default({}) }}"
    replace_was: "{{ replace_noted or replace_found }}"
    replace_is_done: "{{ replace_is_member and not replace_noted }}"
    leave_id: "{{ replace_name }}"
    leave_name: "{{ replace_name }}"
    leave_keeps_volumes: "{{ replace_answers.replace_volumes }}"
    leave_option: replace_volumes
    maintain_answers: >-
      {{ lookup('warren.core.answers', maintain_lease_timeout=1800, maintain_drain_timeout=600,
                maintain_move_volumes=false, maintain_break_because='')
         | combine({'maintain_reason': 'replacement of ' ~ replace_name}) }}
  module_defaults: &context
    group/warren.core.warren:
      context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
  tasks:
    - name: Check the inventory and the hosts
      ansible.builtin.import_role:
        name: warren.core.preflight
      tags: [always]

    - name: Verify the bundle
      ansible.builtin.import_role:
        name: warren.core.bundle
        tasks_from: verify
      tags: [bundle]

    - name: Stop if a reachable host failed the checks
      ansible.builtin.import_tasks: tasks/require_preflight.yml
      tags: [always]

    - name: Get the settings of the old node
      warren.core.warren_node_info:
        name: "{{ replace_name }}"
      delegate_to: localhost
      vars: &control_node
        ansible_connection: warren.core.control_node
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
      register: replace_old
      tags: [always]

    - name: Read the saved state of an interrupted replacement
      ansible.builtin.slurp:
        src: "{{ replace_note }}"
      register: replace_slurped
      failed_when: false
      tags: [always]

    - name: Check that the node to replace exists
      ansible.builtin.assert:
        that: replace_old.exists or replace_noted | length > 0 or replace_is_member
        fail_msg: >-
          cannot replace node {{ replace_name }} with {{ inventory_hostname }}: the cluster has no such node; run
          site.yml to add the host as a new node
        quiet: true
      tags: [always]

- name: Install Warren on the new hosts
  hosts: warren_managers:warren_workers
  gather_facts: false
  any_errors_fatal: true
  vars: *answers
  tasks:
    - name: Skip the installation on hosts that are already nodes
      ansible.builtin.meta: end_host
      when: replace_is_done

    - name: Install the node components
      ansible.builtin.import_tasks: tasks/install.yml
      vars:
        # Older agents do not report the setting, and may depend on keepalives.
        __agent_inherited_keepalive_peers: "{{ replace_was.description.keepalive_peers | default('all', true) }}"

- name: Set up etcd if the inventory has one
  ansible.builtin.import_playbook: etcd.yml

- name: Replace the nodes one at a time
  hosts: warren_managers:warren_workers
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  vars: *answers
  module_defaults: *context
  tasks:
    - name: Stop if an earlier host was lost
      ansible.builtin.import_tasks: tasks/require_earlier_batches.yml

    - name: Skip the replacement on hosts that are already nodes
      ansible.builtin.meta: end_host
      when: replace_is_done

    - name: Save the settings of the old node
      ansible.builtin.copy:
        dest: "{{ replace_note }}"
        content: "{{ replace_found | to_json }}"
        mode: "0600"
      when: not replace_noted

    - name: Drain and remove the old node
      ansible.builtin.include_tasks: tasks/leave.yml
      when: not replace_is_member

    - name: Revoke the etcd access of the old node
      ansible.builtin.include_role:
        name: warren.core.store
        tasks_from: prune
      when: groups['warren_etcd'] is defined

    - name: Join the new host under the old node's name
      ansible.builtin.include_role:
        name: warren.core.cluster
      vars:
        warren_node_labels: "{{ hostvars[inventory_hostname].warren_node_labels | default(replace_was.labels) }}"
        warren_node_availability: >-
          {{ hostvars[inventory_hostname].warren_node_availability | default(replace_was.availability) }}
        warren_node_mesh_keepalive: >-
          {{ hostvars[inventory_hostname].warren_node_mesh_keepalive | default(replace_was.mesh_keepalive) }}

    - name: Enable or disable ingress on the node
      ansible.builtin.include_role:
        name: warren.core.ingress
        tasks_from: node

    - name: Restore the node's traffic weight
      warren.core.warren_node:
        name: "{{ replace_name }}"
        weight: "{{ replace_was.weight }}"
      delegate_to: localhost
      vars: *control_node

    - name: List the volumes that the drain has left
      warren.core.warren_volume_info:
      register: replace_volumes_now
      delegate_to: localhost
      vars: *control_node

    # A released volume starts empty, so one that has held data waits for its backup instead.
    - name: Assign the node's volumes that have lost no data to the new host
      warren.core.warren_volume:
        name: "{{ item }}"
        state: released
        node: "{{ replace_name }}"
      loop: >-
        {{ replace_volumes_now.volumes | selectattr('node', 'eq', replace_name) | selectattr('node_left')
           | rejectattr('data_missing') | map(attribute='name') | list }}
      delegate_to: localhost
      vars: *control_node
      when: not ansible_check_mode

    - name: Remove the saved settings of the old node
      ansible.builtin.file:
        path: "{{ replace_note }}"
        state: absent

    - name: Wait for the node conditions
      ansible.builtin.include_role:
        name: warren.core.cluster
        tasks_from: conditions

    - name: Check that the node can run services
      ansible.builtin.include_role:
        name: warren.core.cluster
        tasks_from: check

    - name: Show the volumes whose data is missing, and the ways to supply it
      ansible.builtin.debug:
        msg: "{{ replace_missing }}"
      vars:
        replace_missing: >-
          {{ replace_volumes_now.volumes | selectattr('node', 'eq', replace_name) | selectattr('data_missing')
             | map(attribute='trouble') | list }}
      when: replace_missing | length > 0
