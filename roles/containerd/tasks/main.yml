---
- name: Gather host facts for containerd
  warren.core.warren_preflight:
    advertise_address: "{{ warren_advertise_address | default(ansible_host) }}"
    runtime: "{{ warren_runtime | default('auto') }}"
    allow_fips: "{{ warren_preflight_allow_fips | default(false) }}"
    foreign_firewalls: ignore
  when: __preflight_answer is not defined

- name: Refuse an OCI runtime that could not start tasks
  ansible.builtin.fail:
    msg: >-
      crun cannot start tasks on this host, because {{ __containerd_crun_problem }}.
      Set warren_containerd_oci_runtime to auto.
  when: __containerd_crun and __containerd_crun_problem is truthy

- name: Install containerd
  warren.core.warren_packages:
    names: "{{ __containerd_packages }}"
    source: >-
      {{ warren_bundle_host_dir ~ '/debs/' ~ __containerd_host.release if warren_bundle else omit }}
  register: __containerd_installed
  when: __containerd_packages | warren.core.missing_packages(__containerd_host, warren_bundle) | length > 0

# A node that runs tasks must have its sandbox image before the configuration names it.
- name: Import the images into a containerd that is in use
  ansible.builtin.import_tasks: images.yml
  when: __containerd_in_use

- name: Install the runc and crun wrappers and the configuration check
  warren.core.warren_files:
    files: >-
      {{ {__containerd_ulimits: lookup('ansible.builtin.file', 'runc-with-ulimits')
                                | replace('/usr/bin/python3', __containerd_runtime.python),
          __containerd_check: lookup('ansible.builtin.file', 'check-containerd-config')
                              | replace('/usr/bin/python3', __containerd_runtime.python),
          __containerd_crun_wrapper: lookup('ansible.builtin.file', 'crun-with-oom-score')} }}
    mode: "0755"

- name: Set up AppArmor for tasks
  ansible.builtin.import_tasks: apparmor.yml
  when: __containerd_host.apparmor.usable

- name: Install the systemd unit of the portable containerd
  warren.core.warren_files:
    files: "{{ {__containerd_unit_file: lookup('ansible.builtin.template', 'warren-containerd.service.j2')} }}"
  when: __containerd_is_portable
  notify: Restart containerd

- name: Configure containerd
  warren.core.warren_files:
    files: >-
      {{ {__containerd_runtime.containerd_config: lookup('ansible.builtin.template', 'config.toml.j2'),
          __containerd_unit_file ~ '.d/warren.conf': lookup('ansible.builtin.file', 'limits.conf', rstrip=false)} }}
    checks: >-
      {{ {__containerd_runtime.containerd_config:
          [__containerd_check, __containerd_runtime.containerd, '%s'] | join(' ')} }}
    backup: "{{ not __containerd_is_portable }}"
  notify: Restart containerd

# Containerd reads these files on every pull, so no restart is needed.
- name: Configure the registries
  warren.core.warren_files:
    files: >-
      {{ __containerd_registries | warren.core.registry_files(
           containerd=__containerd_version, root=__containerd_runtime.registry_dir) }}
    swept: {directory: "{{ __containerd_runtime.registry_dir }}", mark: "# Written by Warren"}

- name: Start containerd
  warren.core.warren_units:
    names: ["{{ __containerd_runtime.containerd_unit }}"]
  when:
    - __containerd_installed is changed or __containerd_runtime.containerd_unit not in __containerd_host.running
    - not (ansible_check_mode and __containerd_installed is changed)

- name: Run handlers to apply the containerd configuration
  ansible.builtin.meta: flush_handlers

- name: Import the images into a new containerd
  ansible.builtin.import_tasks: images.yml
  when: not __containerd_in_use
