---
- name: Describe the DNS server
  warren.core.warren_component:
    name: dns
    validate: main
    steps:
      - when: "{{ __dns_enabled }}"
        steps:
          - packages: [unbound]
            masked: true
          - directory: "{{ __dns_directory }}"
            owner: "{{ __dns_user }}"
          - file: /etc/systemd/system/warren-dns.service
            template: warren-dns.service.j2
            restart: warren-dns.service
          # The unit does nothing without its configuration files. The worker writes them and then starts it.
          - unit: warren-dns.service
            started: false
      - when: "{{ __dns_enabled and warren_dns_host_resolver == 'auto' }}"
        steps:
          - file: /etc/systemd/resolved.conf.d/warren.conf
            template: resolved.conf.j2
            restart: systemd-resolved.service
            when: "{{ __dns_has_resolved }}"
          # Once the DNS server is running, it stays first in /etc/resolv.conf, even if another program rewrites
          # the file. The other servers remain as fallbacks.
          - when: "{{ not __dns_is_resolved }}"
            steps:
              - file: /opt/warren/ask-first
                template: ask-first.j2
              - file: /etc/systemd/system/warren-resolver.service
                template: warren-resolver.service.j2
              - file: /etc/systemd/system/warren-resolver.path
                template: warren-resolver.path.j2
              - unit: warren-resolver.path
              - warning: >-
                  /etc/resolv.conf is read-only; to resolve service names on this host, make {{ __dns_address }} its
                  first nameserver
                when: "{{ not __dns_paths['/etc/resolv.conf'].writable | default(true) }}"
  register: __dns_component
