---
- name: Describe WireGuard
  warren.core.warren_component:
    name: wireguard
    validate: main
    steps:
      - packages: [wireguard-tools]
      # The key is generated on the host. Ansible never reads, registers or transfers it.
      - script: |
          umask 077
          install --directory --mode=0700 /var/lib/warren
          wg genkey > /var/lib/warren/.mesh.key.new
          mv /var/lib/warren/.mesh.key.new /var/lib/warren/mesh.key
        creates: /var/lib/warren/mesh.key
      - when: "{{ __wireguard_driver == 'userspace' }}"
        steps:
          - packages: [wireguard-go]
          # A restart briefly interrupts the mesh: the interface is recreated, and then configured again.
          - file: /etc/systemd/system/warren-wireguard.service
            template: warren-wireguard.service.j2
            restart: warren-wireguard.service
          - unit: warren-wireguard.service
          # Every node gets this unit, so that it can become a border node without another run.
          - file: /etc/systemd/system/warren-border.service
            template: warren-border.service.j2
            restart: warren-border.service
            when: "{{ not __wireguard_standalone | default(false) }}"
  register: __wireguard_component
