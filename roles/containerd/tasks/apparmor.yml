---
# Containerd checks for AppArmor only once, so it restarts when the drop-in is first written.
- name: Load the AppArmor profile of tasks whenever containerd starts
  warren.core.warren_files:
    files: >-
      {{ {__containerd_unit_file ~ '.d/warren-apparmor.conf':
          lookup('ansible.builtin.file', 'apparmor.conf', rstrip=false)} }}
  notify: Restart containerd

- name: Install the AppArmor profile of tasks
  warren.core.warren_files:
    files:
      /etc/apparmor.d/warren-default: "{{ lookup('ansible.builtin.file', 'warren-default.apparmor', rstrip=false) }}"
    checks:
      /etc/apparmor.d/warren-default: /sbin/apparmor_parser --skip-kernel-load --skip-cache %s
  register: __containerd_profile

- name: Load the AppArmor profile of tasks
  ansible.builtin.command:
    argv: [/sbin/apparmor_parser, --replace, --skip-cache, /etc/apparmor.d/warren-default]
  changed_when: true
  when: __containerd_profile is changed or not __containerd_host.apparmor.loaded
