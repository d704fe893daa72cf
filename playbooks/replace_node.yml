---
# Gives the place of a node to a new host: its name, labels, availability and weight, and where its
# volumes are. The old host may be dead or alive, a manager or a worker; one that lives gives up its tasks
# first. In the inventory, put the new host into the place of the old one, under the same node name. A host
# that is the node already is left alone. See docs/day-two.md.
#
#   ansible-playbook -i inventory replace-node.yml --limit w1 --check --diff
#   ansible-playbook -i inventory replace-node.yml --limit w1
#
# Variables (all may be extra variables or an AWX survey):
#   replace_volumes         yes: also if the node has local volumes. They begin empty on the new host;
#                           restore-volume.yml brings their data back
#   maintain_lease_timeout  seconds to wait while another play takes hosts down (1800)
#   maintain_drain_timeout  seconds that the old node has to give up its tasks (600)
#   maintain_break_because  take the lease from who has it, for this reason
#   warren_context          name of the cluster's context (default: WARREN_ENDPOINTS or
#                           WARREN_CONTEXT, then the inventory's warren_cluster_name, then the
#                           current context)
- name: Look before anything is touched
  hosts: warren_managers:warren_workers
  gather_facts: false
  vars: &answers
    replace_environment: >-
      {{ query('ansible.builtin.env', 'WARREN_ENDPOINTS', 'WARREN_CONTEXT') | join }}
    replace_context: "{{ '' if replace_environment else warren_cluster_name | default('') }}"
    replace_answers: "{{ lookup('warren.core.answers', replace_volumes=false) }}"
    replace_name: "{{ warren_node_name | default(inventory_hostname | warren.core.node_name, true) }}"
    replace_is_member: "{{ ansible_facts.warren_host.member | length > 0 }}"
    # What the old node was is on the new host until that has all of it: a run may be cut off.
    replace_note: /var/lib/warren-replaces.json
    replace_noted: "{{ (replace_slurped.content | default('') | b64decode) | default('{}', true) | from_json }}"
    replace_found: >-
      {{ replace_old.nodes | first | default({})
         | combine({'volumes': replace_volumes_there.volumes | selectattr('node', 'eq', replace_name)
                               | map(attribute='name') | list}) }}
    replace_was: "{{ replace_noted or replace_found }}"
    replace_is_done: "{{ replace_is_member and not replace_noted }}"
    leave_id: "{{ replace_name }}"
    leave_name: "{{ replace_name }}"
    leave_keeps_volumes: "{{ replace_answers.replace_volumes }}"
    leave_option: replace_volumes
    maintain_answers: >-
      {{ lookup('warren.core.answers', maintain_lease_timeout=1800, maintain_drain_timeout=600,
                maintain_break_because='')
         | combine({'maintain_reason': 'replacement of ' ~ replace_name}) }}
  module_defaults: &context
    group/warren.core.warren:
      context: "{{ warren_context | default(replace_context, true) | default(omit, true) }}"
  tasks:
    - name: Inventory describes a cluster, and its hosts can be nodes
      ansible.builtin.import_role:
        name: warren.core.preflight
      tags: [always]

    - name: Bundle is complete and unharmed
      ansible.builtin.import_role:
        name: warren.core.bundle
        tasks_from: verify
      tags: [bundle]

    - name: Every host that answers can be a node
      ansible.builtin.import_tasks: tasks/all_fit.yml
      tags: [always]

    - name: Cluster says what the old node is
      warren.core.warren_node_info:
        name: "{{ replace_name }}"
      delegate_to: localhost
      vars: &control_node
        ansible_connection: warren.core.control_node
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
      register: replace_old
      tags: [always]

    - name: Cluster says where volumes are
      warren.core.warren_volume_info:
      delegate_to: localhost
      run_once: true
      vars: *control_node
      register: replace_volumes_there
      tags: [always]

    - name: A run that was cut off is gone on with
      ansible.builtin.slurp:
        src: "{{ replace_note }}"
      register: replace_slurped
      failed_when: false
      tags: [always]

    - name: There is a node to replace
      ansible.builtin.assert:
        that: replace_old.exists or replace_noted | length > 0 or replace_is_member
        fail_msg: >-
          the cluster has no node {{ replace_name }}, whose place {{ inventory_hostname }} could take:
          site.yml adds it as a new one
        quiet: true
      tags: [always]

- name: New hosts have what a node needs
  hosts: warren_managers:warren_workers
  gather_facts: false
  any_errors_fatal: true
  vars: *answers
  tasks:
    - name: A host that is the node already is left alone
      ansible.builtin.meta: end_host
      when: replace_is_done

    - name: Host has all of it
      ansible.builtin.import_tasks: tasks/install.yml

- name: New hosts take their places, one after another
  hosts: warren_managers:warren_workers
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  vars: *answers
  module_defaults: *context
  tasks:
    - name: A host that is the node already has nothing more to do
      ansible.builtin.meta: end_host
      when: replace_is_done

    - name: What the old node was is noted
      ansible.builtin.copy:
        dest: "{{ replace_note }}"
        content: "{{ replace_found | to_json }}"
        mode: "0600"
      when: not replace_noted

    - name: The old node leaves
      ansible.builtin.include_tasks: tasks/leave.yml
      when: not replace_is_member

    - name: The new host is the node
      ansible.builtin.include_role:
        name: warren.core.cluster
      vars:
        warren_node_labels: "{{ hostvars[inventory_hostname].warren_node_labels | default(replace_was.labels) }}"
        warren_node_availability: >-
          {{ hostvars[inventory_hostname].warren_node_availability | default(replace_was.availability) }}

    - name: It serves requests from outside, or does not
      ansible.builtin.include_role:
        name: warren.core.ingress
        tasks_from: node

    - name: It has its weight in traffic
      warren.core.warren_node:
        name: "{{ replace_name }}"
        weight: "{{ replace_was.weight }}"
      delegate_to: localhost
      vars: *control_node

    - name: Its volumes are on the new host
      warren.core.warren_volume:
        name: "{{ item }}"
        state: released
        node: "{{ replace_name }}"
      loop: "{{ replace_was.volumes }}"
      delegate_to: localhost
      vars: *control_node
      when: not ansible_check_mode

    - name: Nothing is left to go on with
      ansible.builtin.file:
        path: "{{ replace_note }}"
        state: absent

    - name: Wait for the conditions of the node
      ansible.builtin.include_role:
        name: warren.core.cluster
        tasks_from: conditions
