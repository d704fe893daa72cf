---
- name: Build the agent's wheel from its sources
  ansible.builtin.include_tasks: wheel.yml
  when: __agent_builds_wheel

- name: Describe the agent
  warren.core.warren_component:
    name: agent
    validate: main
    steps:
      - refusal: >-
          warren_acme_dns: a bundle does not include dns-lexicon and dnspython: list their wheels in
          warren_agent_packages (docs/networking/dns-01.md)
        when: >-
          {{ __agent_has_dns_providers and warren_bundle | length > 0
             and __agent_extra_wheels | select('search', 'dnspython') | length == 0 }}
      - packages: "{{ ['conntrack', 'iproute2', 'nftables'] + ([] if warren_bundle else ['python3-venv']) }}"
      # The proxies of tasks need only the program.
      - packages: [haproxy]
        masked: true
        without: >-
          without it, {{ inventory_hostname }} gets no task with a proxy: make the package available, or set
          warren_node_proxies to false
        reload: warren-edge.service
        when: "{{ __agent_answers.warren_node_proxies and not __agent_host.own_haproxy }}"
      # The portable runtime has no nft, because the sets of a newer nft crash the host's own.
      - when: "{{ __agent_is_portable and not __agent_host.nft }}"
        steps:
          - packages: [nftables]
            from_host: true
            when: "{{ __agent_host.package_manager == 'apt' }}"
          - script: >-
              {{ 'dnf --assumeyes' if __agent_host.package_manager == 'dnf' else 'zypper --non-interactive' }}
              install nftables
            creates: /usr/sbin/nft
            when: "{{ __agent_host.package_manager != 'apt' }}"
      - copy: "{{ __agent_wheels }}"
      - environment: /opt/warren/venv
        package: "{{ __agent_package }}"
        worker_only: "{{ __agent_has_worker_extra and not __agent_is_manager }}"
        extra_packages: "{{ __agent_extra_requirements + __agent_extra_wheels_on_host }}"
        discard_packages: "{{ __agent_answers.warren_agent_discard_packages }}"
        use_index: >-
          {{ not warren_bundle and (warren_agent_package | length > 0 or __agent_extras != 'daemon'
                                    or __agent_extra_requirements | length > 0) }}
        pinned: >-
          {{ '' if __agent_has_wheels
             else lookup('ansible.builtin.file', warren_agent_sources ~ '/pinned.txt', errors='ignore') or '' }}
        outdates: "{{ __agent_units }}"
        restart: warren-mesh.service
      - when: "{{ not __agent_programs_only | default(false) }}"
        steps:
          - outdates: "{{ __agent_units }}"
            steps:
              # The agent itself validates the file, because a daemon would fail to restart with an invalid one.
              - file: /etc/warren/warren.toml
                template: warren.toml.j2
                check: >-
                  /opt/warren/venv/bin/python -c
                  "import pathlib, sys; from warren import config; config.load(pathlib.Path(sys.argv[1]))" %s
              - file: /etc/systemd/system/warren-worker.service
                template: warren-worker.service.j2
              - file: /etc/systemd/system/warren-manager.service
                template: warren-manager.service.j2
                when: "{{ __agent_is_manager }}"
              - file: /etc/systemd/system/warren-relay.socket
                template: warren-relay.socket.j2
              - file: /etc/systemd/system/warren-relay.service
                template: warren-relay.service.j2
              - file: /etc/warren/kernel-limits.sh
                template: kernel-limits.sh.j2
          - absent: /etc/systemd/system/warren-manager.service
            when: "{{ not __agent_is_manager }}"
          - absent: /etc/warren/state-backup.json
            when: "{{ not __agent_backs_up_state }}"
          - absent: /etc/warren/acme-dns.json
            when: "{{ not __agent_has_dns_providers }}"
          # The original value of each setting is saved for reset.yml. A container cannot load modules.
          - file: /etc/sysctl.d/60-warren.conf
            template: sysctl.conf.j2
            run: |
              /sbin/modprobe nf_conntrack || true
              for setting in net/ipv4/ip_forward net/core/rmem_max net/netfilter/nf_conntrack_tcp_be_liberal; do
                if [ -e /proc/sys/$setting ] && ! grep -qs "^$setting " /etc/warren/kernel-before; then
                  echo "$setting $(cat /proc/sys/$setting)" >> /etc/warren/kernel-before
                fi
              done
              /usr/lib/systemd/systemd-sysctl /etc/sysctl.d/60-warren.conf
          - file: /etc/modules-load.d/warren.conf
            content: "# Warren sets a parameter of this module at boot.\nnf_conntrack\n"
          - file: /etc/bash_completion.d/warren
            template: completion.j2
          - link: /usr/local/bin/warren
            target: /opt/warren/venv/bin/warren
          - link: /usr/local/bin/wrn
            target: /opt/warren/venv/bin/wrn
          # Joining the cluster starts the daemons of a new host.
          - unit: "{{ __agent_units }}"
            started: on a node
  register: __agent_component

- name: Describe the program for backups
  ansible.builtin.include_tasks:
    file: restic.yml
    apply: {tags: [agent]}
  when: (__agent_answers.warren_backups or __agent_backs_up_state) and not __agent_programs_only | default(false)

- name: Describe the volume drivers
  ansible.builtin.include_tasks:
    file: volume_drivers.yml
    apply: {tags: [volume_drivers]}
  when:
    - __agent_drivers | length > 0 or __agent_host.volume_drivers.managed | length > 0
    - not __agent_programs_only | default(false)
  tags: [volume_drivers]
