---
- name: Gather host facts for the agent
  warren.core.warren_preflight:
    advertise_address: "{{ warren_advertise_address | default(ansible_host) }}"
    runtime: "{{ warren_runtime | default('auto') }}"
    allow_fips: "{{ warren_preflight_allow_fips | default(false) }}"
    foreign_firewalls: ignore
  when: __preflight_answer is not defined

- name: Install the agent and its dependencies
  ansible.builtin.import_tasks: install.yml

- name: Install and remove volume drivers
  ansible.builtin.include_tasks:
    file: volume_drivers.yml
    apply: {tags: [volume_drivers]}
  when: __agent_drivers | length > 0 or __agent_host.volume_drivers.managed | length > 0
  tags: [volume_drivers]

- name: Write the agent's configuration and systemd units
  warren.core.warren_files:
    files: "{{ __agent_files | combine(__agent_manager_files if __agent_is_manager else {}) }}"
    checks: {/etc/warren/warren.toml: "{{ __agent_config_check }}"}
    links: "{{ __agent_links }}"
    absent: "{{ [] if __agent_is_manager else __agent_manager_files.keys() | list }}"
  register: __agent_written
  notify: "{{ __agent_restarts + ['Apply kernel settings'] }}"

- name: Run handlers to apply the kernel settings before they are needed
  ansible.builtin.meta: flush_handlers

# The daemons are not started on a host that is not a member yet. Joining the cluster starts them.
- name: Enable the agent's systemd units
  warren.core.warren_units:
    names: "{{ __agent_units }}"
    daemon_reload: "{{ __agent_written is changed }}"
    started: "{{ ansible_facts.warren_host.member | length > 0 }}"
  when:
    - __agent_written is changed or __agent_units is not subset(__agent_host.running)
    - not (ansible_check_mode and __agent_written is changed)
