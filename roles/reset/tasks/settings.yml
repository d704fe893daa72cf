---
- name: Restore the previous containerd configuration
  warren.core.warren_files:
    restored: [/etc/containerd/config.toml]
    swept: {directory: /etc/containerd/certs.d, mark: "# Written by Warren"}
  notify: Restart containerd

- name: Unload the AppArmor profile of tasks
  ansible.builtin.command:
    argv: [/sbin/apparmor_parser, --remove, /etc/apparmor.d/warren-default]
    removes: /etc/apparmor.d/warren-default
  vars:
    __reset_apparmor: "{{ __reset_answer.ansible_facts.warren_host.apparmor | default({}) }}"
  when: __reset_apparmor.usable | default(false) and __reset_apparmor.loaded

# The agent role saved the original values. IP forwarding stays on if the host has another bridge or tunnel,
# because other software then needs it.
- name: Restore the previous kernel settings
  ansible.builtin.shell:
    cmd: |
      others=$(for type in bridge tun wireguard; do ip -o link show type $type; done)
      while read -r setting value; do
        if [ "$value" = "$(cat /proc/sys/$setting)" ]; then continue; fi
        if [ $setting = net/ipv4/ip_forward ] && [ -n "$others" ]; then continue; fi
        echo "$value" > /proc/sys/$setting && echo changed || true
      done < /etc/warren/kernel-before
    removes: /etc/warren/kernel-before
  environment: "{{ __reset_environment }}"
  register: __reset_kernel
  changed_when: "'changed' in __reset_kernel.stdout"

# The changes are undone from the last to the first. A limit that someone else has changed since is kept.
- name: Restore the previous kernel limits
  ansible.builtin.shell:  # noqa: risky-shell-pipe - the file exists
    cmd: |
      tac /run/warren/raised-limits | while read -r setting before after; do
        if [ "$after" = "$(cat /proc/sys/$setting)" ]; then
          echo "$before" > /proc/sys/$setting && echo changed || true
        fi
      done
    removes: /run/warren/raised-limits
  register: __reset_limits
  changed_when: ansible_check_mode and __reset_limits.changed or 'changed' in __reset_limits.stdout

# A failure here does not stop the reset, which would leave more behind.
- name: Report the settings that could not be restored
  ansible.builtin.debug:
    msg: "{{ __reset_errors }}"
  vars:
    __reset_errors: >-
      {{ [__reset_unit, __reset_kernel, __reset_limits] | map(attribute='stderr_lines', default=[]) | flatten }}
  when: __reset_errors | length > 0
