---
# Installing the package would start a second, unwanted HAProxy. An existing installation is left running.
- name: Mask the distribution's HAProxy unit
  ansible.builtin.command:
    argv: [ln, --symbolic, /dev/null, "{{ __ingress_package_unit }}"]
    creates: "{{ __ingress_package_unit }}"
  when: __ingress_runtime.name == 'system' and __ingress_runtime.haproxy not in ansible_facts.warren_host.paths

- name: Install HAProxy
  warren.core.warren_packages:
    names: [haproxy]
    source: >-
      {{ warren_bundle_host_dir ~ '/debs/' ~ ansible_facts.warren_host.release
         if warren_bundle else omit }}
  when: "['haproxy'] | warren.core.missing_packages(ansible_facts.warren_host, warren_bundle) | length > 0"
  notify: Reload the ingress proxy

# The worker writes later configurations next to this one. The `current` symlink points to the active one.
- name: Write an initial HAProxy configuration without routes
  ansible.builtin.shell:
    cmd: |
      set -e
      umask 077
      install --directory --mode=0700 /var/lib/warren {{ __ingress_directory }}
      cd {{ __ingress_directory }}
      mkdir --parents set-0
      cat > set-0/haproxy.cfg
      ln --symbolic --no-dereference set-0 current
    stdin: "{{ lookup('ansible.builtin.template', 'haproxy.cfg.j2') }}"
    creates: "{{ __ingress_directory }}/current"
  when: __ingress_directory ~ '/current' not in ansible_facts.warren_host.paths

- name: Install the ingress proxy's systemd unit
  warren.core.warren_files:
    files:
      /etc/systemd/system/warren-edge.service: >-
        {{ lookup('ansible.builtin.template', 'warren-edge.service.j2') }}
  notify: [Reload systemd for the ingress unit, Reload the ingress proxy]
