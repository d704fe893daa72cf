---
- name: Gather host facts for WireGuard
  warren.core.warren_preflight:
    advertise_address: "{{ warren_advertise_address | default(ansible_host) }}"
    runtime: "{{ warren_runtime | default('auto') }}"
    allow_fips: "{{ warren_preflight_allow_fips | default(false) }}"
    foreign_firewalls: ignore
  when: __preflight_answer is not defined

- name: Install WireGuard
  warren.core.warren_packages:
    names: "{{ __wireguard_packages }}"
    source: >-
      {{ warren_bundle_host_dir ~ '/debs/' ~ ansible_facts.warren_host.release
         if warren_bundle else omit }}
  when: __wireguard_packages | warren.core.missing_packages(ansible_facts.warren_host, warren_bundle) | length > 0

# The key is generated on the host. Ansible never reads, registers or transfers it.
- name: Generate the host's WireGuard key
  ansible.builtin.shell:
    cmd: |
      set -e
      umask 077
      install --directory --mode=0700 /var/lib/warren
      wg genkey > /var/lib/warren/.mesh.key.new
      mv /var/lib/warren/.mesh.key.new /var/lib/warren/mesh.key
    creates: /var/lib/warren/mesh.key
  environment: "{{ ansible_facts.warren_host.runtime.environment }}"
  when: ansible_facts.warren_host.mesh_key | length == 0

- name: Install the systemd unit for userspace WireGuard
  warren.core.warren_files:
    files:
      /etc/systemd/system/warren-wireguard.service: >-
        {{ lookup('ansible.builtin.template', 'warren-wireguard.service.j2') }}
  when: __wireguard_driver == 'userspace'
  register: __wireguard_unit
  notify: Restart userspace WireGuard

- name: Start userspace WireGuard
  warren.core.warren_units:
    names: [warren-wireguard.service]
    daemon_reload: "{{ __wireguard_unit is changed }}"
  when:
    - __wireguard_driver == 'userspace'
    - __wireguard_unit is changed or 'warren-wireguard.service' not in ansible_facts.warren_host.running
    - not ansible_check_mode or ansible_facts.warren_host.member | length > 0

# Every node gets the unit, so that it can become a border node without another run.
- name: Install the systemd unit for links to peered clusters
  warren.core.warren_files:
    files:
      /etc/systemd/system/warren-border.service: "{{ lookup('ansible.builtin.template', 'warren-border.service.j2') }}"
  when:
    - __wireguard_driver == 'userspace'
    - not __wireguard_standalone | default(false)
  notify: Restart userspace WireGuard for links
