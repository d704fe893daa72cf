---
# Installs all node components. Used by site.yml, upgrade.yml and replace_node.yml.
#
# Each role describes its component on the control node, and one task applies those that the tags have selected.
- name: Gather host facts for the agent
  ansible.builtin.include_role:
    name: warren.core.bundle
    tasks_from: prepare
    # These tags match any selection of components. `--skip-tags always` would skip the tag `always`.
    apply: {tags: &any "{{ ansible_run_tags | difference(ansible_skip_tags) | difference(['always']) }}"}
  when: __preflight_answer is not defined
  tags: *any

- name: Describe the bundle
  ansible.builtin.import_role:
    name: warren.core.bundle
    tasks_from: describe
  vars:
    __bundle_for_worker: "{{ not __agent_is_manager }}"
  tags: [bundle]

- name: Describe containerd
  ansible.builtin.import_role:
    name: warren.core.containerd
    tasks_from: describe
  tags: [containerd]

- name: Describe WireGuard
  ansible.builtin.import_role:
    name: warren.core.wireguard
    tasks_from: describe
  tags: [wireguard]

- name: Describe the DNS server
  ansible.builtin.import_role:
    name: warren.core.dns
    tasks_from: describe
  tags: [dns]

- name: Describe the ingress proxy
  ansible.builtin.import_role:
    name: warren.core.ingress
    tasks_from: describe
  tags: [ingress]

- name: Describe the agent
  ansible.builtin.import_role:
    name: warren.core.agent
    tasks_from: describe
  tags: [agent]

- name: Open the firewall
  ansible.builtin.include_role:
    name: warren.core.firewall
    tasks_from: open
    apply: {tags: [firewall]}
  when: ansible_facts.warren_host.firewalls | length > 0
  tags: [firewall]

- name: Install the components
  warren.core.warren_install:
    components:
      - "{{ __bundle_component | default(none) }}"
      - "{{ __containerd_component | default(none) }}"
      - "{{ __wireguard_component | default(none) }}"
      - "{{ __dns_component | default(none) }}"
      - "{{ __ingress_component | default(none) }}"
      - "{{ __agent_component | default(none) }}"
      - "{{ __agent_restic_component | default(none) }}"
      - "{{ __agent_drivers_component | default(none) }}"
    current: "{{ __preflight_answer.current_components | default([]) }}"
  register: __agent_installed
  notify: "{{ __agent_restarts }}"
  tags: *any

- name: Set up the backups of the state
  ansible.builtin.import_role:
    name: warren.core.agent
    tasks_from: state_backup
  tags: [agent]

- name: Set up the DNS providers
  ansible.builtin.import_role:
    name: warren.core.agent
    tasks_from: dns_providers
  tags: [agent, dns_providers]
