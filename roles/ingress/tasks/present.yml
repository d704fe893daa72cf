---
# The package would start a unit of its own, which nobody asked for. One that was there goes on.
- name: Distribution's unit of HAProxy stays off
  ansible.builtin.command:
    argv: [ln, --symbolic, --force, /dev/null, "{{ __ingress_package_unit }}"]
    creates: /usr/sbin/haproxy
  when: "'/usr/sbin/haproxy' not in ansible_facts.warren_host.paths"

- name: HAProxy is installed
  warren.core.warren_packages:
    names: [haproxy]
    source: >-
      {{ warren_bundle_host_dir ~ '/debs/' ~ ansible_facts.warren_host.release
         if warren_bundle else omit }}
  when: "['haproxy'] | warren.core.missing_packages(ansible_facts.warren_host, warren_bundle) | length > 0"
  notify: Reload the ingress

# The worker writes all later ones beside this one. `current` leads to the one in use.
- name: Ingress has a first configuration, without routes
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

- name: Ingress has a unit
  warren.core.warren_files:
    files:
      /etc/systemd/system/warren-edge.service: >-
        {{ lookup('ansible.builtin.template', 'warren-edge.service.j2') }}
  notify: [Read the units again, Reload the ingress]
