---
# The package that pip installs when there is no bundle. If empty, a wheel is built from warren_agent_sources.
# In both cases, dependencies come from the host's package index.
warren_agent_package: ""
# Python packages to install with the agent, such as volume drivers: pip requirements, or paths of wheels on the
# control node. With a bundle, only wheels can be installed.
warren_agent_packages: []
# The packages with volume drivers that were installed by hand, and that a new environment may lack.
warren_agent_discard_packages: []
# The volume driver programs to install, by name: {src: PATH} for a file on the control node, or {} for the drivers
# ceph and loop, which ship with Warren.
warren_volume_drivers: {}
# The agent's source directory, and the directory in which its wheel is built. Both are on the control node.
warren_agent_sources: "{{ role_path | realpath | dirname | dirname }}/agent"
warren_agent_cache: "{{ 'agent' | warren.core.cache_directory }}"
# The log level of the daemons: debug, info, warning or error.
warren_agent_log_level: info
# The log format: text, or json for one JSON object per line.
warren_agent_log_format: text
# The IPv4 address at which clients, and nodes in other networks, reach this host. If empty, they use
# warren_advertise_address.
warren_public_address: ""
# The address on which managers listen for API and join requests.
warren_agent_listen_address: 0.0.0.0
# Whether published ports accept IPv6 clients: always, never or auto. With auto they do, unless a host
# firewall filters forwarded packets.
warren_published_ipv6: auto
# Additional host names under which clients reach a manager's REST API, besides its own name and addresses.
warren_gateway_names: []
# The paths on a manager of a certificate chain for those names and of its private key. If empty, the cluster
# CA issues a certificate.
warren_gateway_certificate: ""
warren_gateway_key: ""
# The host paths that tasks may bind mount, including everything below them. Paths in /home, /root, /run/user
# and /tmp are hidden from the agent and cannot be mounted.
warren_bind_paths: []
# Additional privileges that tasks on this host may request: privileged mode (equivalent to root on the host),
# capabilities such as NET_ADMIN, devices (paths, including everything below them) and sysctls.
warren_allow_privileged: false
warren_allow_capabilities: []
warren_allow_devices: []
warren_allow_sysctls: []
# Whether tasks may use this host's network (network_mode: host). warren_allow_privileged implies it.
warren_allow_host_network: false
# Whether to keep tasks from the protected networks and from this host's private ports. If unset, the cluster's
# setting applies.
# warren_protect_node: true
# The networks that tasks on a protected host cannot reach. If unset, they are the link-local networks and the
# clouds' other metadata addresses.
# warren_protected_networks: [169.254.0.0/16]
# The private TCP ports of a protected host that tasks may reach, such as 7446 for metrics.
warren_allow_node_ports: []
# The AppArmor profiles that tasks may use in addition to the default one, such as unconfined.
warren_allow_apparmor_profiles: []
# Whether to install HAProxy for the service mesh, so that the host can run tasks with a proxy.
warren_node_proxies: true
# The disk usage, in percent, at which a host starts and stops pruning unused images. Set
# warren_image_prune_begin to 0 to disable automatic pruning.
warren_image_prune_begin: 85
warren_image_prune_end: 80
# The maximum number of concurrent image pulls on a host, from 1 to 100.
warren_image_pulls_at_once: 3
# The number of pre-created sandboxes on a host, from 0 to 100. A task that gets one starts in half the time.
warren_sandbox_reserve: 4
# The peers to which the host sends WireGuard keepalives: nat for only the paths through NAT, or all. If empty,
# a node keeps its setting, and a new host gets nat, unless warren_node_mesh_keepalive is set.
warren_keepalive_peers: ""
# The minimum size of the kernel's neighbor (ARP) table. A higher value on the host is kept, and 0 leaves the
# limit unchanged.
warren_neighbor_table_size: 16384
# The minimum size of the kernel's connection tracking table, or auto for 131072 entries per GiB of memory, up
# to 2097152. A higher value on the host is kept, and 0 leaves the limit unchanged.
warren_conntrack_max: auto
# The target and schedule for off-site backups of the cluster's state. See docs/operate/scheduled-backups.md.
warren_state_backup: {}
# Whether to install restic, so that the host can back up and restore volumes on a schedule.
warren_backups: "{{ warren_state_backup | length > 0 }}"
# Additional settings for /etc/warren/warren.toml.
warren_agent_config: {}
# The autolock passphrase, used to unlock managers after a restart. Keep it in Ansible Vault. If empty,
# managers are not unlocked.
warren_cluster_unlock_key: ""
# The name of the cluster and of its context on the control node.
warren_cluster_name: warren
# The zones that use DNS-01, whose credentials a manager stores. See the cluster role.
warren_acme_dns: []
# Whether this host runs the DNS server for service discovery. See the dns role.
warren_dns: true

# The offline bundle to install from, on the control node. If empty, hosts install from their package
# repositories.
warren_bundle: ""
# The directory in which a host stores its part of the bundle.
warren_bundle_host_dir: /opt/warren/bundle
# The name of the mesh interface.
warren_wireguard_interface: warren0
# The WireGuard implementation: kernel, userspace (wireguard-go), or auto, which uses the kernel's if
# available.
warren_wireguard_driver: auto
