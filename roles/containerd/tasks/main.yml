---
- name: Host is known, for containerd
  warren.core.warren_preflight:
    advertise_address: "{{ warren_advertise_address | default(ansible_host) }}"
    foreign_firewalls: ignore
  when: __preflight_answer is not defined

- name: Containerd is installed
  warren.core.warren_packages:
    names: "{{ __containerd_packages }}"
    source: >-
      {{ warren_bundle_host_dir ~ '/debs/' ~ __containerd_host.release if warren_bundle else omit }}
  register: __containerd_installed
  when: __containerd_packages | warren.core.missing_packages(__containerd_host, warren_bundle) | length > 0

- name: Install the wrappers of runc and crun
  warren.core.warren_files:
    files: >-
      {{ {__containerd_ulimits: lookup('ansible.builtin.file', 'runc-with-ulimits'),
          __containerd_crun_wrapper: lookup('ansible.builtin.file', 'crun-with-oom-score')} }}
    mode: "0755"

- name: Set up AppArmor for tasks
  ansible.builtin.import_tasks: apparmor.yml
  when: __containerd_host.apparmor.usable

- name: Containerd is configured
  warren.core.warren_files:
    files:
      /etc/containerd/config.toml: "{{ lookup('ansible.builtin.template', 'config.toml.j2') }}"
      /etc/systemd/system/containerd.service.d/warren.conf: >-
        {{ lookup('ansible.builtin.file', 'limits.conf', rstrip=false) }}
    checks:
      /etc/containerd/config.toml: containerd --config %s config dump
    backup: true
  notify: Restart containerd

# Containerd reads these at each pull, so nothing is restarted.
- name: Registries are configured
  warren.core.warren_files:
    files: >-
      {{ __containerd_registries | warren.core.registry_files(containerd=__containerd_version) }}
    swept: {directory: /etc/containerd/certs.d, mark: "# Written by Warren"}

- name: Containerd runs
  warren.core.warren_units:
    names: [containerd.service]
  when:
    - __containerd_installed is changed or 'containerd.service' not in __containerd_host.running
    - not (ansible_check_mode and __containerd_installed is changed)

- name: Containerd runs with its configuration
  ansible.builtin.meta: flush_handlers

- name: Images of the bundle are there
  warren.core.warren_images:
    directory: "{{ warren_bundle_host_dir }}/images"
  when: warren_bundle | length > 0
