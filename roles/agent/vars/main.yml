---
__agent_answers: >-
  {{ lookup('warren.core.answers', warren_dns=true, warren_bind_paths=[], warren_agent_config={},
            warren_allow_privileged=false, warren_allow_capabilities=[], warren_allow_devices=[],
            warren_allow_sysctls=[], warren_allow_apparmor_profiles=[],
            warren_allow_host_network=false, warren_gateway_names=[], warren_node_proxies=true,
            warren_protect_node=true, warren_protected_networks=[], warren_allow_node_ports=[],
            warren_acme_dns=[], warren_state_backup={}, warren_backups=false,
            warren_agent_packages=[], warren_agent_discard_packages=[], warren_volume_drivers={}) }}
__agent_host: "{{ ansible_facts.warren_host }}"
__agent_runtime: "{{ ansible_facts.warren_host.runtime }}"
__agent_is_portable: "{{ __agent_runtime.name == 'portable' }}"
__agent_has_wheels: "{{ warren_bundle | length > 0 or __agent_is_portable }}"
__agent_builds_wheel: "{{ not __agent_has_wheels and not warren_agent_package }}"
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
  published_ipv6: "{{ warren_published_ipv6 }}"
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
# The settings that have the value of the variable warren_NAME.
__agent_answered:
  - dns
  - bind_paths
  - allow_privileged
  - allow_host_network
  - allow_capabilities
  - allow_devices
  - allow_sysctls
  - allow_apparmor_profiles
  - gateway_names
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
__agent_backs_up_state: "{{ __agent_answers.warren_state_backup | length > 0 and __agent_is_manager }}"
# A worker that is being promoted does not run a manager until the cluster has promoted it.
__agent_runs_manager: "{{ __agent_is_manager and ('manager' in __agent_roles or not __agent_roles) }}"
__agent_units: "{{ (['warren-manager.service'] if __agent_runs_manager else []) + ['warren-worker.service'] }}"
__agent_outdated: "{{ [] if ansible_check_mode else __agent_installed.outdated | default([]) }}"
__agent_restarts_manager: "{{ 'warren-manager.service' in __agent_outdated }}"
# Workers do not notify the manager's handlers, which run one host at a time.
__agent_restarts: >-
  {{ (['Restart the manager'] if 'manager' in __agent_roles else [])
     + (['Restart the worker'] if __agent_roles else []) }}
__agent_live_managers: "{{ groups['warren_managers'] | default([]) | intersect(ansible_play_hosts) }}"
__agent_name: "{{ ansible_facts.warren_host.member.name }}"
__agent_leader: "{{ (__agent_cluster.cluster | default({})).leader | default('') }}"
__agent_quorum_retries: 30
# The directory name contains the wheel's digest, so that pip treats a changed wheel as a new package.
__agent_wheel_on_host: "/opt/warren/agent-{{ __agent_wheel.digest }}/{{ __agent_wheel.path | basename }}"
__agent_package: >-
  {{ 'warren-cluster[daemon]' if warren_bundle else warren_agent_package
     or ('warren-cluster' if __agent_is_portable else __agent_wheel_on_host) ~ '[' ~ __agent_extras ~ ']' }}
# The package of warren_agent_package may be older than the extra `worker`. A bundle's manifest says so itself.
__agent_has_worker_extra: >-
  {{ __agent_wheel.manager_packages | length > 0 if __agent_builds_wheel
     else warren_bundle | length > 0 or not warren_agent_package }}
__agent_wheel_path: '[^@]*\.whl$'
__agent_extra_requirements: "{{ __agent_answers.warren_agent_packages | reject('match', __agent_wheel_path) | list }}"
__agent_extra_wheels: "{{ __agent_answers.warren_agent_packages | select('match', __agent_wheel_path) | list }}"
__agent_extra_wheels_on_host: >-
  {{ __agent_extra_wheels | map('basename') | map('regex_replace', '^', '/opt/warren/packages/') | list }}
__agent_wheels: >-
  {{ dict(__agent_extra_wheels_on_host | zip(__agent_extra_wheels))
     | combine({__agent_wheel_on_host: __agent_wheel.path} if __agent_builds_wheel else {}) }}
__agent_has_dns_providers: >-
  {{ __agent_is_manager
     and __agent_answers.warren_acme_dns | selectattr('provider', 'defined') | selectattr('provider') | length > 0 }}
__agent_drivers: "{{ __agent_answers.warren_volume_drivers }}"
__agent_drivers_dir: /etc/warren/volume-drivers
__agent_stale_drivers: "{{ __agent_host.volume_drivers.managed | difference(__agent_drivers | list) | sort }}"
__agent_shipped_drivers: [ceph, loop]
__agent_shipped_drivers_dir: "{{ role_path | realpath | dirname | dirname }}/extensions/volume-drivers"
# Optional libraries are installed only where they are configured. The bundle does not include them.
__agent_extras: >-
  {{ (['daemon']
      + (['tracing'] if __agent_answers.warren_agent_config.traces_endpoint | default('') else [])
      + (['dns'] if __agent_has_dns_providers else [])
     ) | join(',') }}
