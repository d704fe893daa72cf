---
- name: Gather host facts for the agent
  warren.core.warren_preflight:
    advertise_address: "{{ warren_advertise_address | default(ansible_host) }}"
    runtime: "{{ warren_runtime | default('auto') }}"
    allow_fips: "{{ warren_preflight_allow_fips | default(false) }}"
    foreign_firewalls: ignore
  when: __preflight_answer is not defined

- name: Describe the agent
  ansible.builtin.import_tasks: describe.yml

- name: Install the agent
  warren.core.warren_install:
    components: ["{{ __agent_component | default(none) }}", "{{ __agent_drivers_component | default(none) }}"]
  register: __agent_installed
  notify: "{{ __agent_restarts }}"
  # This also runs if only the tag volume_drivers is selected.
  tags: "{{ ansible_run_tags | intersect(['volume_drivers']) }}"

- name: Set up the DNS providers
  ansible.builtin.import_tasks: dns_providers.yml

- name: Run handlers to restart the daemons
  ansible.builtin.meta: flush_handlers
