---
# Installs only the programs, without systemd units or configuration.
# The proxies of tasks need only the program. Installing the package would also start its unit.
- name: Mask the distribution's HAProxy unit before installing the package for proxies
  ansible.builtin.command:
    argv: [ln, --symbolic, /dev/null, /etc/systemd/system/haproxy.service]
    creates: /etc/systemd/system/haproxy.service
  when: __agent_installs_haproxy and __agent_runtime.haproxy not in __agent_host.paths

- name: Install the system packages that the agent needs
  warren.core.warren_packages:
    names: "{{ __agent_packages }}"
    optional: "{{ __agent_optional_packages }}"
    source: >-
      {{ warren_bundle_host_dir ~ '/debs/' ~ __agent_host.release if warren_bundle else omit }}
  when: >-
    (__agent_packages + __agent_optional_packages | list)
    | warren.core.missing_packages(__agent_host, warren_bundle) | length > 0

# The portable runtime has no nft, because the sets of a newer nft crash the host's own.
- name: Install nftables with apt
  warren.core.warren_packages:
    names: [nftables]
  when: __agent_is_portable and not __agent_host.nft and __agent_host.package_manager == 'apt'

- name: Install nftables with dnf or zypper
  ansible.builtin.command:
    argv: "{{ __agent_installers[__agent_host.package_manager] + ['nftables'] }}"
    creates: /usr/sbin/nft
  vars:
    __agent_installers: {dnf: [dnf, --assumeyes, install], zypper: [zypper, --non-interactive, install]}
  when: __agent_is_portable and not __agent_host.nft and __agent_host.package_manager != 'apt'

- name: Build and copy the agent's wheel
  ansible.builtin.include_tasks: wheel.yml
  when: not __agent_has_wheels and not warren_agent_package

- name: Copy the wheels of additional packages
  ansible.builtin.copy:
    src: "{{ item | expanduser | realpath }}"
    dest: "{{ __agent_extra_wheels_dir }}/"
    mode: "0644"
  loop: "{{ __agent_extra_wheels }}"
  register: __agent_copied_wheels

# The interpreter's path contains the runtime's ID, so a new runtime gets a new environment and restarts the daemons.
- name: Install the agent package
  warren.core.warren_venv:
    python: "{{ ansible_facts.warren_portable_runtime.directory ~ '/bin/python3' if __agent_is_portable else omit }}"
    wheels: >-
      {{ warren_bundle_host_dir ~ '/wheels/' ~ __agent_runtime.bundle_release if __agent_has_wheels else omit }}
    imports: "{{ ['warren.manager.main', 'warren.worker.main'] if __agent_is_portable else [] }}"
    use_index: >-
      {{ not warren_bundle and (warren_agent_package | length > 0 or __agent_extras != 'daemon'
                                or __agent_extra_packages | length > __agent_extra_wheels | length) }}
    extra_packages: >-
      {{ __agent_extra_packages | reject('match', __agent_wheel_path) | list
         + __agent_extra_wheels | map('basename') | map('regex_replace', '^', __agent_extra_wheels_dir ~ '/') | list }}
    discard_packages: "{{ __agent_answers.warren_agent_discard_packages }}"
    package: >-
      {{ 'warren-cluster[daemon]' if warren_bundle else warren_agent_package
         or ('warren-cluster[' ~ __agent_extras ~ ']' if __agent_is_portable else __agent_wheel_package) }}
    pinned: >-
      {{ '' if __agent_has_wheels
         else lookup('ansible.builtin.file', warren_agent_sources ~ '/pinned.txt', errors='ignore') or '' }}
  environment: "{{ __agent_runtime.environment }}"
  register: __agent_installed
  # In check mode, the module sees the old wheels, because the new ones were not copied.
  changed_when: >-
    __agent_installed is changed or ansible_check_mode and __agent_copied_wheels is changed
    or ansible_check_mode and __bundle_part.files | default([]) | select('match', 'wheels/') | list | length > 0
  notify: "{{ __agent_restarts }}"
