---
# Installs only the programs, without systemd units or configuration.
- name: Install the system packages that the agent needs
  warren.core.warren_packages:
    names: "{{ __agent_packages }}"
    source: >-
      {{ warren_bundle_host_dir ~ '/debs/' ~ __agent_host.release if warren_bundle else omit }}
  when: __agent_packages | warren.core.missing_packages(__agent_host, warren_bundle) | length > 0

- name: Build and copy the agent's wheel
  ansible.builtin.include_tasks: wheel.yml
  when: not warren_bundle and not warren_agent_package

- name: Install the agent package
  warren.core.warren_venv:
    wheels: >-
      {{ warren_bundle_host_dir ~ '/wheels/' ~ __agent_host.release if warren_bundle else omit }}
    package: >-
      {{ 'warren-cluster[daemon]' if warren_bundle else warren_agent_package or __agent_wheel_package }}
    pinned: >-
      {{ '' if warren_bundle
         else lookup('ansible.builtin.file', warren_agent_sources ~ '/pinned.txt', errors='ignore') or '' }}
  notify: "{{ __agent_restarts }}"
