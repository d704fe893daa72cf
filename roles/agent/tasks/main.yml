---
- name: Host is known, for the agent
  warren.core.warren_preflight:
    advertise_address: "{{ warren_advertise_address | default(ansible_host) }}"
    foreign_firewalls: ignore
  when: __preflight_answer is not defined

- name: Programs are installed
  ansible.builtin.import_tasks: install.yml

- name: Agent has its files
  warren.core.warren_files:
    files: "{{ __agent_files | combine(__agent_manager_files if __agent_is_manager else {}) }}"
    checks: {/etc/warren/warren.toml: "{{ __agent_config_check }}"}
    links: "{{ __agent_links }}"
    absent: "{{ [] if __agent_is_manager else __agent_manager_files.keys() | list }}"
  register: __agent_written
  notify: [Restart the manager, Restart the worker, Apply kernel settings]

- name: Kernel settings are applied before anything needs them
  ansible.builtin.meta: flush_handlers

# On a host that is no member yet, the daemons have nothing to do; joining starts them.
- name: Agent starts with the host
  warren.core.warren_units:
    names: "{{ __agent_units }}"
    daemon_reload: "{{ __agent_written is changed }}"
    started: "{{ ansible_facts.warren_host.member | length > 0 }}"
  when:
    - __agent_written is changed or __agent_units is not subset(__agent_host.running)
    - not (ansible_check_mode and __agent_written is changed)
