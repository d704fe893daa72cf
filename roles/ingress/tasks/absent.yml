---
- name: Give up the floating addresses
  ansible.builtin.import_tasks: no_addresses.yml

- name: Stop the ingress proxy
  ansible.builtin.systemd_service:
    name: warren-edge.service
    state: stopped
    enabled: false
  register: __ingress_stopped
  failed_when:
    - __ingress_stopped is failed
    - "'Could not find the requested service' not in __ingress_stopped.msg"

# This role or the agent role has masked the unit. It must also be disabled, or it would start at boot.
# The package recorded no links for the masked unit, so without update-state its next upgrade would enable it.
- name: Unmask and disable the distribution's HAProxy unit
  ansible.builtin.shell:
    cmd: |
      [ -e /etc/systemd/system/warren-edge.service ] || [ -e /opt/warren/venv ] ||
        [ -e /opt/warren/components.json ] || exit 0
      if [ "$(readlink {{ __ingress_package_unit }})" = /dev/null ]; then
        rm {{ __ingress_package_unit }}
        systemctl daemon-reload
        systemctl --quiet disable haproxy.service &&
          DPKG_MAINTSCRIPT_PACKAGE=haproxy deb-systemd-helper update-state haproxy.service
        echo changed
      fi
  register: __ingress_package
  changed_when: "'changed' in __ingress_package.stdout | default('')"
  when:
    - ansible_facts.warren_host.runtime.name | default('system') == 'system'
    - not __ingress_keeps_mask | default(false)

- name: Remove the ingress files, including certificate keys
  warren.core.warren_files:
    absent:
      - "{{ __ingress_directory }}"
      - /etc/systemd/system/multi-user.target.wants/warren-edge.service
      - /etc/systemd/system/warren-edge.service
  notify: Reload systemd for the ingress unit
