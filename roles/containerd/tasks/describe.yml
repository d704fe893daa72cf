---
- name: Describe containerd
  warren.core.warren_component:
    name: containerd
    validate: main
    steps:
      - refusal: >-
          crun cannot start tasks on this host, because {{ __containerd_crun_problem }}.
          Set warren_containerd_oci_runtime to auto.
        when: "{{ warren_containerd_oci_runtime == 'crun' and __containerd_crun_problem is truthy }}"
      - packages: "{{ __containerd_packages }}"
      - images:
          directory: "{{ warren_bundle_host_dir }}/images"
          sandbox_image: "{{ '' if __containerd_has_images else __containerd_sandbox_image }}"
          ctr: "{{ __containerd_runtime.ctr }}"
          address: "{{ __containerd_runtime.containerd_socket }}"
        into: &unit "{{ __containerd_runtime.containerd_unit }}"
        when: "{{ __containerd_imports_images }}"
      - mode: "0755"
        steps:
          - file: "{{ __containerd_ulimits }}"
            content: "{{ lookup('ansible.builtin.file', 'runc-with-ulimits') | replace(*__containerd_python) }}"
          - file: "{{ __containerd_check }}"
            content: "{{ lookup('ansible.builtin.file', 'check-containerd-config') | replace(*__containerd_python) }}"
          - file: "{{ __containerd_crun_wrapper }}"
            content: "{{ lookup('ansible.builtin.file', 'crun-with-oom-score') }}"
      - when: "{{ __containerd_host.apparmor.usable }}"
        steps:
          - file: /etc/apparmor.d/warren-default
            content: "{{ lookup('ansible.builtin.file', 'warren-default.apparmor', rstrip=false) }}"
            check: /sbin/apparmor_parser --skip-kernel-load --skip-cache %s
            run: &load /sbin/apparmor_parser --replace --skip-cache /etc/apparmor.d/warren-default
          - script: *load
            creates: /sys/kernel/security/apparmor/profiles
            line: warren-default (enforce)
          # This loads the profile whenever containerd starts, which checks for AppArmor only then.
          - file: "{{ __containerd_unit_file }}.d/warren-apparmor.conf"
            content: "{{ lookup('ansible.builtin.file', 'apparmor.conf', rstrip=false) }}"
            restart: *unit
      # Earlier versions stored the CNI configuration in a directory that containerd no longer reads. Without this
      # copy, no task could start until the agent is upgraded as well.
      - script: install -D --mode=0644 {{ __containerd_cni_legacy_file }} {{ __containerd_cni_file }}
        creates: "{{ __containerd_cni_file }}"
        requires: "{{ __containerd_cni_legacy_file }}"
      - restart: *unit
        steps:
          - file: "{{ __containerd_runtime.containerd_config }}"
            template: config.toml.j2
            check: "{{ __containerd_check }} {{ __containerd_runtime.containerd }} %s"
            backup: "{{ not __containerd_is_portable }}"
          - file: "{{ __containerd_unit_file }}"
            template: warren-containerd.service.j2
            when: "{{ __containerd_is_portable }}"
          - file: "{{ __containerd_unit_file }}.d/warren.conf"
            content: "{{ lookup('ansible.builtin.file', 'limits.conf', rstrip=false) }}"
      # Containerd reads these files on every pull, so no restart is needed.
      - registries: "{{ __containerd_registries }}"
        root: "{{ __containerd_runtime.registry_dir }}"
      - unit: *unit
  register: __containerd_component
