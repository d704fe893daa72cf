---
# Creates a cluster from the inventory, or updates an existing one to match it. See docs/install/cluster.md.
#
#   warren playbook site --check --diff
#   warren playbook site
#
# Its variables are those of the roles; see docs/reference/roles.md.
- name: Run preflight checks
  hosts: warren_managers:warren_workers
  gather_facts: false
  tasks:
    - name: Check that the hosts can form a cluster
      ansible.builtin.import_tasks: tasks/precheck.yml

- name: Install Warren on the hosts
  hosts: warren_managers:warren_workers
  gather_facts: false
  tasks:
    - name: Install the node components
      ansible.builtin.import_tasks: tasks/install.yml

- name: Set up etcd if the inventory has one
  ansible.builtin.import_playbook: etcd.yml

- name: Create the cluster and set up access from the control node
  hosts: warren_managers:warren_workers
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Ensure that the cluster exists
      ansible.builtin.import_role:
        name: warren.core.cluster
        tasks_from: exist
        rolespec_validate: false  # The first play has validated the variables.
      tags: [cluster]

- name: Join managers one at a time
  hosts: warren_managers
  gather_facts: false
  any_errors_fatal: true
  serial: 1
  tasks:
    - name: Join the manager
      ansible.builtin.import_role:
        name: warren.core.cluster
        tasks_from: join
      tags: [cluster]

- name: Join workers in parallel
  hosts: warren_workers:!warren_managers
  gather_facts: false
  tasks:
    - name: Join the worker
      ansible.builtin.import_role:
        name: warren.core.cluster
        tasks_from: join
      tags: [cluster]

- name: Wait for the nodes to be ready
  hosts: warren_managers:warren_workers
  gather_facts: false
  tasks:
    - name: Configure the node and wait until it is ready
      ansible.builtin.import_role:
        name: warren.core.cluster
        tasks_from: ready
      tags: [cluster]

    - name: Enable or disable ingress on the node
      ansible.builtin.import_role:
        name: warren.core.ingress
        tasks_from: node
        rolespec_validate: false
      tags: [ingress]

    # A host needs its old rules until the cluster has accepted its new roles and networks. A run with --tags
    # may have skipped that.
    - name: Remove the firewall rules that are no longer needed
      ansible.builtin.import_role:
        name: warren.core.firewall
        tasks_from: prune
      when: "'all' in ansible_run_tags"
      tags: [firewall]

    # This has the tag of the demotion, which must come first.
    - name: Revoke the etcd access that is no longer needed
      ansible.builtin.include_role:
        name: warren.core.store
        tasks_from: prune
        apply: {tags: [cluster]}
      when: >-
        __store_user.prunable | default(false) if 'warren_managers' in group_names
        else '/etc/warren/etcd.toml' in ansible_facts.warren_host.paths | default({})
      tags: [cluster]

    - name: Wait for the node conditions
      ansible.builtin.import_role:
        name: warren.core.cluster
        tasks_from: conditions
      tags: [cluster]

    - name: Check that the node can run services
      ansible.builtin.import_role:
        name: warren.core.cluster
        tasks_from: check
      tags: [cluster]

    - name: Configure notifications
      ansible.builtin.import_role:
        name: warren.core.cluster
        tasks_from: notifications
        rolespec_validate: false
      tags: [cluster]

    - name: Start the backups of the state
      ansible.builtin.include_role:
        name: warren.core.cluster
        tasks_from: state_backup
        apply: {tags: [cluster]}
      run_once: true
      when: __cluster_state | length > 0 and not (ansible_check_mode and __cluster_unreachable)
      tags: [cluster]

    - name: Report unreachable and failed hosts
      ansible.builtin.debug:
        msg: >-
          {{ ansible_play_hosts_all | difference(ansible_play_hosts) | join(', ') }} could not be reached or
          failed (see the errors above); fix the problem and run the playbook again
      run_once: true
      when: ansible_play_hosts_all | difference(ansible_play_hosts) | length > 0
      tags: [always]
