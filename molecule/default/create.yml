---
- name: Hosts, registry and bundle
  hosts: localhost
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    project: "{{ lookup('ansible.builtin.env', 'MOLECULE_PROJECT_DIRECTORY') }}"
    fleet: "python3 -m tests.fleet"
  tasks:
    - name: Start from nothing, also after the wreck of a run before
      ansible.builtin.command: "{{ fleet }} down --name molecule"
      args: {chdir: "{{ project }}"}
      changed_when: true

    - name: Four hosts of Debian 13 and one of Debian 12
      ansible.builtin.shell: |
        set -e
        {{ fleet }} up --name molecule --compile-once --names m1,m2,m3,w1 --release trixie --subnet 10.78.0.0/24
        {{ fleet }} up --name molecule --compile-once --names w2 --release bookworm --subnet 10.78.0.0/24
        {{ fleet }} registry up --name molecule
        {{ fleet }} inventory --name molecule --out inventory/molecule --managers m1,m2,m3 --workers m1,m2,m3,w1,w2
      args: {chdir: "{{ project }}"}
      changed_when: true

    - name: A place for what the inventory says of all of them
      ansible.builtin.file:
        path: "{{ project }}/inventory/molecule/group_vars"
        state: directory
        mode: "0755"

    - name: What the inventory says of all of them
      ansible.builtin.copy:
        dest: "{{ project }}/inventory/molecule/group_vars/all.yml"
        mode: "0644"
        content: |
          ---
          warren_cluster_name: molecule
          # All hosts share the processors of one machine, with the tests.
          warren_cluster_node_down_after: 12s
          warren_sandbox_reserve: 1
          warren_bundle: {{ project }}/bundle
          warren_ingress: true
          warren_containerd_registries:
            - host: 10.78.0.1:5000
              insecure: true

    - name: The offline bundle
      ansible.builtin.command: ansible-playbook bundle.yml
      args: {chdir: "{{ project }}"}
      changed_when: true

    - name: The example image
      ansible.builtin.command: "examples/hello/build.sh 10.78.0.1:5000 {{ item }}"
      args: {chdir: "{{ project }}"}
      loop: ["1", "2"]
      changed_when: true
