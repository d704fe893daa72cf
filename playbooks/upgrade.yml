---
# Upgrades Warren: first the managers one at a time with the leader last, then the workers in batches.
# Containers keep running. The upgrade stops as soon as a manager, node or service becomes unhealthy. To
# downgrade, run the older version's playbook with its bundle. See docs/operate/upgrading.md.
#
#   warren playbook upgrade -e warren_bundle=$PWD/bundle --check --diff
#   warren playbook upgrade -e warren_bundle=$PWD/bundle
#
# Variables, in addition to the inventory's (set them as extra variables or in an AWX survey):
#   warren_bundle           offline bundle of the version to install (default: the inventory's value)
#   warren_runtime_refresh  rebuild the portable runtime and etcd with Debian's security updates (default: false)
#   upgrade_serial          workers per batch, as a number or a percentage (default: 20%)
#   upgrade_gate_timeout    seconds to wait for managers, nodes and services to be healthy (default: 120)
#   warren_context          context to connect with (default: WARREN_ENDPOINTS or WARREN_CONTEXT, then the
#                           inventory's warren_cluster_name, then the current context)
- name: Run preflight checks
  hosts: warren_managers:warren_workers
  gather_facts: false
  vars: &answers
    upgrade_answers: "{{ lookup('warren.core.answers', upgrade_gate_timeout=120) }}"
  module_defaults: &context
    group/warren.core.warren:
      context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
  tasks:
    - name: Check that the hosts can form a cluster
      ansible.builtin.import_tasks: tasks/precheck.yml

    - name: Find the leader
      warren.core.warren_cluster_info:
      delegate_to: localhost
      run_once: true
      vars: &control_node
        ansible_connection: warren.core.control_node
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
      register: upgrade_cluster
      tags: [always]

    - name: Record which services are converged
      warren.core.warren_service_info:
      delegate_to: localhost
      run_once: true
      vars: *control_node
      register: upgrade_services
      tags: [always]

    - name: Put the leader last, so that leadership changes only once
      ansible.builtin.group_by:
        key: "upgrade_{{ 'leader' if upgrade_leads else 'followers' }}"
      vars:
        upgrade_leads: "{{ ansible_facts.warren_host.member.name | default('') == upgrade_cluster.cluster.leader }}"
      changed_when: false
      when: "'warren_managers' in group_names"
      tags: [always]

- name: Upgrade managers one at a time
  hosts: upgrade_followers:upgrade_leader
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  max_fail_percentage: 0  # Otherwise, the workers would follow if the last manager became unreachable.
  vars: *answers
  module_defaults: *context
  tasks:
    - name: Upgrade the manager
      ansible.builtin.import_tasks: tasks/upgrade_node.yml

# The check needs an upgraded leader.
- name: Check the managers
  hosts: warren_managers
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - &check
      name: Check that the node can run services
      ansible.builtin.import_role:
        name: warren.core.cluster
        tasks_from: check
      vars:
        __cluster_check_context: "{{ lookup('warren.core.context_name') }}"
      when: ansible_facts.warren_host.member | length > 0
      tags: [always]

- name: Upgrade workers in batches
  hosts: warren_workers:!warren_managers
  gather_facts: false
  serial: "{{ upgrade_serial | default('20%', true) }}"
  any_errors_fatal: true
  vars: *answers
  module_defaults: *context
  tasks:
    - name: Upgrade the worker
      ansible.builtin.import_tasks: tasks/upgrade_node.yml

    - *check

- name: Upgrade etcd if the inventory has one
  ansible.builtin.import_playbook: etcd.yml
