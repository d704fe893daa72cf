---
# From an inventory to a cluster: bootstrap, extend, or find nothing to do. See docs/bootstrap.md.
- name: Look before anything is touched
  hosts: warren_managers:warren_workers
  gather_facts: false
  tasks:
    - name: Hosts can be nodes of one cluster
      ansible.builtin.import_tasks: tasks/look_first.yml

- name: Hosts have what a node needs
  hosts: warren_managers:warren_workers
  gather_facts: false
  tasks:
    - name: Host has all of it
      ansible.builtin.import_tasks: tasks/install.yml

- name: Cluster exists, and this machine may ask it
  hosts: warren_managers:warren_workers
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Cluster exists
      ansible.builtin.import_role:
        name: warren.core.cluster
        tasks_from: exist
      tags: [cluster]

- name: Managers join, one after another
  hosts: warren_managers
  gather_facts: false
  any_errors_fatal: true
  serial: 1
  tasks:
    - name: Manager joins
      ansible.builtin.import_role:
        name: warren.core.cluster
        tasks_from: join
      tags: [cluster]

- name: Workers join, all at once
  hosts: warren_workers:!warren_managers
  gather_facts: false
  tasks:
    - name: Worker joins
      ansible.builtin.import_role:
        name: warren.core.cluster
        tasks_from: join
      tags: [cluster]

- name: Nodes are ready
  hosts: warren_managers:warren_workers
  gather_facts: false
  tasks:
    - name: Node is ready
      ansible.builtin.import_role:
        name: warren.core.cluster
        tasks_from: ready
      tags: [cluster]

    - name: Node serves requests from outside, or does not
      ansible.builtin.import_role:
        name: warren.core.ingress
        tasks_from: node
      tags: [ingress]

    - name: Wait for the conditions of the node
      ansible.builtin.import_role:
        name: warren.core.cluster
        tasks_from: conditions
      tags: [cluster]

    - name: Hosts that were left out are named
      ansible.builtin.debug:
        msg: >-
          {{ ansible_play_hosts_all | difference(ansible_play_hosts) | join(', ') }} could not be
          reached, or failed, as is said above: run this again when that is mended
      run_once: true
      when: ansible_play_hosts_all | difference(ansible_play_hosts) | length > 0
      tags: [always]
