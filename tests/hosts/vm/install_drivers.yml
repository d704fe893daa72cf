---
- name: Install the agent and the programs that its network drivers call
  hosts: warren_workers
  gather_facts: false
  tasks:
    - name: Gather the facts that the roles need
      warren.core.warren_preflight:
        advertise_address: "{{ ansible_host }}"

    - name: Copy the bundle
      ansible.builtin.import_role:
        name: warren.core.bundle
        tasks_from: host

    - name: Install conntrack, nft and wg
      warren.core.warren_packages:
        names: [conntrack, nftables, wireguard-tools]
        source: /opt/warren/bundle/debs/{{ ansible_facts.warren_host.release }}

    - name: Install the agent
      warren.core.warren_venv:
        wheels: /opt/warren/bundle/wheels/{{ ansible_facts.warren_host.release }}
