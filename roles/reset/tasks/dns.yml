---
- name: Stop the DNS server
  ansible.builtin.systemd_service:
    name: "{{ item }}"
    state: stopped
    enabled: false
  loop: [warren-resolver.path, warren-dns.service]
  register: __reset_stopped
  failed_when:
    - __reset_stopped is failed
    - "'Could not find the requested service' not in __reset_stopped.msg"

# The file is written in place, because it may be a symlink or a mount point.
- name: Remove the DNS server from resolv.conf
  ansible.builtin.shell:
    cmd: |
      set -- -e '^nameserver {{ __reset_dns_address }}$' -e 'Warren: names of services$'
      systemctl stop warren-resolver.service 2> /dev/null
      if grep -q "$@" /etc/resolv.conf; then
        others=$(grep -v "$@" /etc/resolv.conf; echo .)
        printf %s "${others%.}" > /etc/resolv.conf || exit
        echo changed
      fi
  register: __reset_resolver
  changed_when: "'changed' in __reset_resolver.stdout"

- name: Remove the DNS server's address
  ansible.builtin.shell:
    cmd: |
      if [ -n "$(ip -4 address show dev lo to {{ __reset_dns_address }})" ]; then
        ip address delete {{ __reset_dns_address }}/32 dev lo || exit
        echo removed
      fi
  environment: "{{ __reset_environment }}"
  register: __reset_address
  changed_when: "'removed' in __reset_address.stdout"

# The dns role masked the package's unit. It must also be disabled, or it would start at boot.
# The package recorded no links for the masked unit, so without update-state its next upgrade would enable it.
- name: Unmask and disable the distribution's unbound unit
  ansible.builtin.shell:
    cmd: |
      # If the installation failed before it wrote the unit, its record shows that it began.
      [ -e /etc/systemd/system/warren-dns.service ] ||
        grep -qs '"dns", "daemon-reload"' /opt/warren/components.json || exit 0
      if [ "$(readlink /etc/systemd/system/unbound.service)" = /dev/null ]; then
        rm /etc/systemd/system/unbound.service
        systemctl daemon-reload
        systemctl --quiet disable unbound.service &&
          DPKG_MAINTSCRIPT_PACKAGE=unbound deb-systemd-helper update-state unbound.service
        echo changed
      fi
  register: __reset_unit
  changed_when: "'changed' in __reset_unit.stdout"
  when: __reset_runtime.name == 'system'

- name: Remove the systemd-resolved configuration for service names
  warren.core.warren_files:
    absent: [/etc/systemd/resolved.conf.d/warren.conf]
  notify: Restart systemd-resolved
