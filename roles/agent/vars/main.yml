---
__agent_answers: >-
  {{ lookup('warren.core.answers', warren_dns=true, warren_bind_paths=[], warren_agent_config={},
            warren_allow_privileged=false, warren_allow_capabilities=[], warren_allow_devices=[],
            warren_allow_sysctls=[], warren_allow_apparmor_profiles=[],
            warren_allow_host_network=false, warren_gateway_names=[], warren_node_proxies=true,
            warren_protect_node=true, warren_protected_networks=[], warren_allow_node_ports=[],
            warren_agent_packages=[], warren_agent_discard_packages=[], warren_volume_drivers={}) }}
__agent_host: "{{ ansible_facts.warren_host }}"
__agent_runtime: "{{ ansible_facts.warren_host.runtime }}"
__agent_is_portable: "{{ __agent_runtime.name == 'portable' }}"
__agent_has_wheels: "{{ warren_bundle | length > 0 or __agent_is_portable }}"
__agent_packages: >-
  {{ ['conntrack', 'iproute2', 'nftables'] + ([] if warren_bundle else ['python3-venv']) }}
# On an ingress node, the ingress role upgrades the package, because it must also reload its proxy.
__agent_installs_haproxy: >-
  {{ __agent_answers.warren_node_proxies
     and not (__agent_is_portable or __agent_host.edge or __agent_host.own_haproxy) }}
__agent_optional_packages: "{{ {'haproxy': __agent_without_haproxy} if __agent_installs_haproxy else {} }}"
__agent_without_haproxy: >-
  without it, {{ inventory_hostname }} gets no task with a proxy: make the package available, or set
  warren_node_proxies to false
# A node keeps its setting, because it may depend on keepalives for a reason that Warren cannot detect. A host that
# takes the place of a node, in a replacement or a restore, inherits it.
__agent_keepalive_peers: >-
  {{ warren_keepalive_peers or
     ('all' if warren_node_mesh_keepalive is defined else
      __agent_host.keepalive_peers if __agent_host.member else __agent_inherited_keepalive_peers | default('nat')) }}
__agent_config:
  advertise_address: "{{ __agent_host.address }}"
  listen_address: "{{ warren_agent_listen_address }}"
  log_level: "{{ warren_agent_log_level }}"
  log_format: "{{ warren_agent_log_format }}"
  mesh_interface: "{{ warren_wireguard_interface }}"
  mesh_driver: >-
    {{ __agent_host.wireguard if warren_wireguard_driver == 'auto' else warren_wireguard_driver }}
  mesh_keepalive_peers: "{{ __agent_keepalive_peers }}"
  dns: "{{ __agent_answers.warren_dns }}"
  published_ipv6: "{{ warren_published_ipv6 }}"
  bind_paths: "{{ __agent_answers.warren_bind_paths }}"
  allow_privileged: "{{ __agent_answers.warren_allow_privileged }}"
  allow_host_network: "{{ __agent_answers.warren_allow_host_network }}"
  allow_capabilities: "{{ __agent_answers.warren_allow_capabilities }}"
  allow_devices: "{{ __agent_answers.warren_allow_devices }}"
  allow_sysctls: "{{ __agent_answers.warren_allow_sysctls }}"
  allow_apparmor_profiles: "{{ __agent_answers.warren_allow_apparmor_profiles }}"
  gateway_names: "{{ __agent_answers.warren_gateway_names }}"
  gateway_certificate: "{{ warren_gateway_certificate }}"
  gateway_key: "{{ warren_gateway_key }}"
  # These directories must match the configuration that the containerd role writes.
  cni_config_dir: /etc/cni/warren
  registry_config_dir: "{{ __agent_runtime.registry_dir }}"
  image_prune_begin: "{{ warren_image_prune_begin | int }}"
  image_prune_end: "{{ warren_image_prune_end | int }}"
  image_pulls_at_once: "{{ warren_image_pulls_at_once | int }}"
  sandbox_reserve: "{{ warren_sandbox_reserve | int }}"
  # This must match containerd's SystemdCgroup setting: systemd accepts only slices.
  cgroup_parent: "{{ 'warren.slice' if __agent_host.cgroup == 'v2' else '/warren' }}"
# These are written only if they are set, because the agent has the defaults, and an older one lacks the keys.
__agent_optional_config: >-
  {{ ({} if warren_protect_node | default(none) in [none, ''] else
      {'protect_node': __agent_answers.warren_protect_node})
     | combine({} if warren_protected_networks | default(none) in [none, ''] else
               {'protected_networks': __agent_answers.warren_protected_networks},
               {'allow_node_ports': __agent_answers.warren_allow_node_ports | map('int') | list}
               if __agent_answers.warren_allow_node_ports else {},
               {} if warren_public_address in ['', __agent_host.address] else
               {'public_address': warren_public_address}) }}
# The defaults of these settings are those of the system runtime.
__agent_portable_config:
  runtime_dir: /opt/warren/runtime
  runtime_endpoint: "unix://{{ __agent_runtime.containerd_socket }}"
  dns_dir: "{{ __agent_runtime.dns_dir }}"
  edge_user: "{{ __agent_runtime.edge_user }}"
# A manager that is being demoted keeps its unit until the cluster has demoted it.
__agent_roles: "{{ ansible_facts.warren_host.member.roles | default([]) }}"
__agent_is_manager: >-
  {{ 'warren_managers' in group_names or 'manager' in __agent_roles }}
# A worker that is being promoted does not run a manager until the cluster has promoted it.
__agent_runs_manager: "{{ __agent_is_manager and ('manager' in __agent_roles or not __agent_roles) }}"
__agent_units: "{{ (['warren-manager.service'] if __agent_runs_manager else []) + ['warren-worker.service'] }}"
__agent_restarts_manager: "{{ __agent_runs_manager and __agent_roles | length > 0 }}"
# Workers do not notify the manager's handlers, which run one host at a time.
__agent_restarts: "{{ (['Restart the manager'] if __agent_restarts_manager else []) + ['Restart the worker'] }}"
__agent_live_managers: "{{ groups['warren_managers'] | default([]) | intersect(ansible_play_hosts) }}"
__agent_is_leader: >-
  {{ (__agent_cluster.cluster | default({})).leader | default('')
     == ansible_facts.warren_host.member.name }}
# The agent itself validates the file, because a daemon would fail to restart with an invalid one.
__agent_config_check: >-
  /opt/warren/venv/bin/python -c
  "import pathlib, sys; from warren import config; config.load(pathlib.Path(sys.argv[1]))" %s
__agent_files:
  /etc/warren/warren.toml: "{{ lookup('ansible.builtin.template', 'warren.toml.j2') }}"
  /etc/systemd/system/warren-worker.service: >-
    {{ lookup('ansible.builtin.template', 'warren-worker.service.j2') }}
  /etc/systemd/system/warren-relay.socket: >-
    {{ lookup('ansible.builtin.template', 'warren-relay.socket.j2') }}
  /etc/systemd/system/warren-relay.service: >-
    {{ lookup('ansible.builtin.template', 'warren-relay.service.j2') }}
  /etc/sysctl.d/60-warren.conf: "{{ lookup('ansible.builtin.template', 'sysctl.conf.j2') }}"
  /etc/warren/kernel-limits.sh: "{{ lookup('ansible.builtin.template', 'kernel-limits.sh.j2') }}"
  /etc/modules-load.d/warren.conf: "# Warren sets a parameter of this module at boot.\nnf_conntrack\n"
  /etc/bash_completion.d/warren: "{{ lookup('ansible.builtin.template', 'completion.j2') }}"
__agent_manager_files:
  /etc/systemd/system/warren-manager.service: >-
    {{ lookup('ansible.builtin.template', 'warren-manager.service.j2') }}
__agent_links:
  /usr/local/bin/warren: /opt/warren/venv/bin/warren
  /usr/local/bin/wrn: /opt/warren/venv/bin/wrn
# The directory name contains the wheel's digest, so that pip treats a changed wheel as a new package.
__agent_wheel_dir: "/opt/warren/agent-{{ __agent_wheel.digest }}"
__agent_wheel_package: "{{ __agent_wheel_dir }}/{{ __agent_wheel.path | basename }}[{{ __agent_extras }}]"
__agent_extra_packages: "{{ __agent_answers.warren_agent_packages }}"
__agent_wheel_path: '[^@]*\.whl$'
__agent_extra_wheels: "{{ __agent_extra_packages | select('match', __agent_wheel_path) | list }}"
__agent_extra_wheels_dir: /opt/warren/packages
__agent_drivers: "{{ __agent_answers.warren_volume_drivers }}"
__agent_drivers_dir: /etc/warren/volume-drivers
__agent_stale_drivers: "{{ __agent_host.volume_drivers.managed | difference(__agent_drivers | list) | sort }}"
__agent_shipped_drivers: [loop]
__agent_shipped_drivers_dir: "{{ role_path | realpath | dirname | dirname }}/extensions/volume-drivers"
# OpenTelemetry is installed only if tracing is configured. The bundle does not include it.
__agent_extras: >-
  {{ 'daemon,tracing' if __agent_answers.warren_agent_config.traces_endpoint | default('') else 'daemon' }}
