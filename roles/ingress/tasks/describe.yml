---
# A reload keeps connections open and runs the newly installed HAProxy binary. Changes to the unit's process
# settings take effect only at the next start. node.yml starts the unit.
- name: Describe the ingress proxy
  warren.core.warren_component:
    name: ingress
    validate: main
    steps:
      - when: "{{ __ingress_enabled }}"
        steps:
          - packages: [haproxy]
            masked: true
            reload: warren-edge.service
          # The worker writes later configurations next to this one. The `current` symlink points to the active one.
          - script: |
              umask 077
              install --directory --mode=0700 /var/lib/warren {{ __ingress_directory }}
              cd {{ __ingress_directory }}
              mkdir --parents set-0
              cat > set-0/haproxy.cfg
              ln --symbolic --no-dereference set-0 current
            template: haproxy.cfg.j2
            creates: "{{ __ingress_directory }}/current"
          - file: /etc/systemd/system/warren-edge.service
            template: warren-edge.service.j2
            reload: warren-edge.service
      # Nothing here restarts keepalived, because that would move the addresses. The worker reloads it.
      - when: "{{ __ingress_addresses | length > 0 }}"
        steps:
          - packages: [keepalived]
          - file: "{{ __ingress_keepalived_unit }}"
            template: warren-keepalived.service.j2
          - when: "{{ __ingress_hook_source | length > 0 }}"
            steps:
              - copy: "{{ {__ingress_hook: __ingress_hook_source} }}"
                mode: "0700"
              - file: "{{ __ingress_hook_unit }}"
                template: warren-takeover.service.j2
          - absent: ["{{ __ingress_hook }}", "{{ __ingress_hook_unit }}"]
            when: "{{ __ingress_hook_source | length == 0 }}"
          - file: "{{ __ingress_settings }}"
            content: "{{ __ingress_addresses | to_nice_json }}\n"
            restart: warren-worker.service
  register: __ingress_component
