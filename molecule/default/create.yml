---
- name: Create the test hosts, the registry and the bundle
  hosts: localhost
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    project: "{{ lookup('ansible.builtin.env', 'MOLECULE_PROJECT_DIRECTORY') }}"
    fleet: "python3 -m tests.fleet"
  tasks:
    - name: Remove hosts left over from a previous run
      ansible.builtin.command: "{{ fleet }} down --name molecule"
      args: {chdir: "{{ project }}"}
      changed_when: true

    - name: Start four Debian 13 hosts and one Debian 12 host
      ansible.builtin.shell: |
        set -e
        {{ fleet }} up --name molecule --compile-once --names m1,m2,m3,w1 --release trixie --subnet 10.78.0.0/24
        {{ fleet }} up --name molecule --compile-once --names w2 --release bookworm --subnet 10.78.0.0/24
        {{ fleet }} registry up --name molecule
        {{ fleet }} inventory --name molecule --out inventory/molecule --managers m1,m2,m3 --workers m1,m2,m3,w1,w2
      args: {chdir: "{{ project }}"}
      changed_when: true

    - name: Create the group_vars directory
      ansible.builtin.file:
        path: "{{ project }}/inventory/molecule/group_vars"
        state: directory
        mode: "0755"

    - name: Write the variables for all hosts
      ansible.builtin.copy:
        dest: "{{ project }}/inventory/molecule/group_vars/all.yml"
        mode: "0644"
        content: |
          ---
          warren_cluster_name: molecule
          # All hosts and the tests share the CPUs of one machine.
          warren_cluster_node_down_after: 12s
          # The first two nodes fill the task network, so that all tests also cover an extra one.
          warren_cluster_task_network: 10.88.0.0/23
          warren_cluster_extra_task_networks: [10.89.0.0/16]
          warren_sandbox_reserve: 1
          warren_bundle: {{ project }}/bundle
          warren_ingress: true
          warren_allow_devices: [nvidia.com/gpu]
          warren_containerd_registries:
            - host: 10.78.0.1:5000
              insecure: true

    - name: Build the offline bundle
      ansible.builtin.command: ansible-playbook bundle.yml
      args: {chdir: "{{ project }}"}
      changed_when: true

    - name: Build the example image
      ansible.builtin.command: "examples/hello/build.sh 10.78.0.1:5000 {{ item }}"
      args: {chdir: "{{ project }}"}
      loop: ["1", "2"]
      changed_when: true
