---
- name: Systemd-resolved asks for names of services
  warren.core.warren_files:
    files:
      /etc/systemd/resolved.conf.d/warren.conf: >-
        {{ lookup('ansible.builtin.template', 'resolved.conf.j2') }}
  when: __dns_has_resolved
  notify: Restart systemd-resolved

# Once the name server runs, it is the first in /etc/resolv.conf, whoever writes that. Those that are
# there are asked when it does not answer.
- name: Host asks for names of services first
  warren.core.warren_files:
    files:
      /opt/warren/ask-first: "{{ lookup('ansible.builtin.template', 'ask-first.j2') }}"
      /etc/systemd/system/warren-resolver.service: >-
        {{ lookup('ansible.builtin.template', 'warren-resolver.service.j2') }}
      /etc/systemd/system/warren-resolver.path: >-
        {{ lookup('ansible.builtin.template', 'warren-resolver.path.j2') }}
  when: not __dns_is_resolved
  register: __dns_first

- name: Whoever writes the host's name servers is noticed
  warren.core.warren_units:
    names: [warren-resolver.path]
    daemon_reload: "{{ __dns_first is changed }}"
  when:
    - not __dns_is_resolved
    - __dns_first is changed or 'warren-resolver.path' not in ansible_facts.warren_host.running
    - not (ansible_check_mode and __dns_first is changed)

- name: Host's name servers cannot be changed
  ansible.builtin.debug:
    msg: >-
      /etc/resolv.conf is read-only: to have this host ask for names of services, have
      {{ __dns_address }} put there first
  when:
    - not __dns_is_resolved
    - not __dns_paths['/etc/resolv.conf'].writable | default(true)
