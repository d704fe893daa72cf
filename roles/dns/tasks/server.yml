---
# The package would start a second one, which nobody asked for. One that was there goes on.
- name: Distribution's unit of unbound stays off
  warren.core.warren_files:
    links:
      /etc/systemd/system/unbound.service: /dev/null
  when: "'/usr/sbin/unbound' not in __dns_paths"

- name: Unbound is installed
  warren.core.warren_packages:
    names: [unbound]
    source: >-
      {{ warren_bundle_host_dir ~ '/debs/' ~ ansible_facts.warren_host.release
         if warren_bundle else omit }}
  register: __dns_installed
  when: "['unbound'] | warren.core.missing_packages(ansible_facts.warren_host, warren_bundle) | length > 0"

- name: Name server has a place for its files
  ansible.builtin.file:
    path: "{{ __dns_directory }}"
    state: directory
    owner: unbound
    group: unbound
    mode: "0755"
  when:
    - >-
      __dns_directory not in __dns_paths
      or [__dns_paths[__dns_directory].owner, __dns_paths[__dns_directory].mode] != ['unbound:unbound', '0755']
    - not (ansible_check_mode and __dns_installed is changed)

- name: Name server is configured
  warren.core.warren_files:
    files:
      /etc/systemd/system/warren-dns.service: >-
        {{ lookup('ansible.builtin.template', 'warren-dns.service.j2') }}
  register: __dns_configured
  notify: Restart the name server

# Without files the unit does nothing: the worker starts it once it has written them.
- name: Name server starts with the host
  warren.core.warren_units:
    names: ["{{ __dns_unit }}"]
    daemon_reload: "{{ __dns_configured is changed }}"
    started: false
  when:
    - __dns_configured is changed or __dns_unit not in ansible_facts.warren_host.enabled
    - not (ansible_check_mode and __dns_configured is changed)
