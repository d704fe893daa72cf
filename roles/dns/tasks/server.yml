---
# Installing the package would start a second, unwanted unbound. An existing installation is left running.
- name: Mask the distribution's unbound unit
  warren.core.warren_files:
    links:
      /etc/systemd/system/unbound.service: /dev/null
  when: __dns_runtime.name == 'system' and __dns_runtime.unbound not in __dns_paths

- name: Install unbound
  warren.core.warren_packages:
    names: [unbound]
    source: >-
      {{ warren_bundle_host_dir ~ '/debs/' ~ ansible_facts.warren_host.release
         if warren_bundle else omit }}
  register: __dns_installed
  when: "['unbound'] | warren.core.missing_packages(ansible_facts.warren_host, warren_bundle) | length > 0"

- name: Create the DNS server's directory
  ansible.builtin.file:
    path: "{{ __dns_directory }}"
    state: directory
    owner: "{{ __dns_user if __dns_has_user else omit }}"
    group: "{{ __dns_user if __dns_has_user else omit }}"
    mode: "0755"
  vars:
    # In check mode, the portable runtime has not created the user on a new host.
    __dns_has_user: "{{ not ansible_check_mode or __dns_runtime.name == 'system' or __dns_directory in __dns_paths }}"
  when:
    - >-
      __dns_directory not in __dns_paths
      or __dns_paths[__dns_directory].owner != __dns_user ~ ':' ~ __dns_user
      or __dns_paths[__dns_directory].mode != '0755'
    - not (ansible_check_mode and __dns_installed is changed)

- name: Install the DNS server's systemd unit
  warren.core.warren_files:
    files:
      /etc/systemd/system/warren-dns.service: >-
        {{ lookup('ansible.builtin.template', 'warren-dns.service.j2') }}
  register: __dns_configured
  notify: Restart the DNS server

# The unit does nothing without its configuration files. The worker writes them and then starts it.
- name: Enable the DNS server
  warren.core.warren_units:
    names: ["{{ __dns_unit }}"]
    daemon_reload: "{{ __dns_configured is changed }}"
    started: false
  when:
    - __dns_configured is changed or __dns_unit not in ansible_facts.warren_host.enabled
    - not (ansible_check_mode and __dns_configured is changed)
