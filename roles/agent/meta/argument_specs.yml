---
argument_specs:
  main:
    short_description: Install the agent, its systemd units and its configuration
    description:
      - >-
        Installs the Python package in a virtual environment, and starts the daemons on hosts that are cluster
        members.
    author: [The Warren authors]
    options:
      warren_agent_package:
        description: >-
          The package that pip installs when there is no bundle. If empty, a wheel is built from the sources.
        type: str
        default: ""
      warren_agent_packages:
        description: >-
          Python packages to install with the agent, as pip requirements or as paths of wheels on the control node.
        type: raw
        default: []
      warren_agent_discard_packages:
        description: The packages with volume drivers that were installed by hand, and that an upgrade may drop.
        type: raw
        default: []
      warren_volume_drivers:
        description: The volume driver programs to install, by name. Each has the key src, unless it ships with Warren.
        type: raw
        default: {}
      warren_agent_sources:
        description: The agent's source directory on the control node.
        type: path
        default: "{{ role_path | realpath | dirname | dirname }}/agent"
      warren_agent_cache:
        description: The directory on the control node in which the agent's wheel is built.
        type: path
        default: "{{ 'agent' | warren.core.cache_directory }}"
      warren_agent_log_level:
        description: The log level of the daemons, which log to the journal.
        type: str
        choices: [debug, info, warning, error]
        default: info
      warren_agent_log_format:
        description: The log format of the daemons.
        type: str
        choices: [text, json]
        default: text
      warren_published_ipv6:
        description: >-
          Whether published ports accept IPv6 clients. With V(auto) they do, unless a host firewall filters
          forwarded packets.
        type: str
        choices: [auto, always, never]
        default: auto
      warren_public_address:
        description: >-
          The IPv4 address at which clients, and nodes in other networks, reach this host. If empty, they use
          C(warren_advertise_address).
        type: str
        default: ""
        version_added: 0.4.0
      warren_agent_listen_address:
        description: The address on which managers listen for API and join requests.
        type: str
        default: 0.0.0.0
      warren_keepalive_peers:
        description: >-
          The peers to which the host sends WireGuard keepalives: V(nat) for only the paths through NAT, or
          V(all). If empty, a node keeps its setting, and a new host gets V(nat), unless
          C(warren_node_mesh_keepalive) is set.
        type: str
        choices: ["", nat, all]
        default: ""
      warren_neighbor_table_size:
        description: >-
          The minimum size of the kernel's neighbor (ARP) table. A higher value on the host is kept, and 0 leaves
          the limit unchanged.
        type: int
        default: 16384
      warren_conntrack_max:
        description: >-
          The minimum size of the kernel's connection tracking table, or V(auto) for 131072 entries per GiB of
          memory, up to 2097152. A higher value on the host is kept, and 0 leaves the limit unchanged.
        type: raw
        default: auto
      warren_state_backup:
        description: >-
          The target and schedule for off-site backups of the cluster's state. See
          docs/operate/scheduled-backups.md.
        type: raw
        default: {}
      warren_backups:
        description: >-
          Whether to install restic, so that the host can back up and restore volumes on a schedule. The default is
          true if C(warren_state_backup) is set.
        type: raw
        default: "{{ warren_state_backup | length > 0 }}"
      warren_agent_config:
        description: Additional settings for /etc/warren/warren.toml.
        type: raw
        default: {}
      warren_gateway_names:
        description: >-
          Additional host names under which clients reach a manager's REST API, besides its own name and
          addresses. C(warren ui) opens the first one.
        type: raw
        default: []
      warren_gateway_certificate:
        description: >-
          The path on a manager of a certificate chain for those names. If empty, the cluster CA issues a
          certificate.
        type: str
        default: ""
      warren_gateway_key:
        description: The path on a manager of that certificate's private key.
        type: str
        default: ""
      warren_bind_paths:
        description: The host paths that tasks may bind mount, including everything below them.
        type: raw
        default: []
      warren_allow_privileged:
        description: Whether tasks may run in privileged mode, which is equivalent to root on the host.
        type: raw
        default: false
      warren_allow_host_network:
        description: Whether tasks may use the host's network, which gives them the network access of a node.
        type: raw
        default: false
      warren_protect_node:
        description: >-
          Whether to keep tasks from the protected networks and from this host's private ports. If unset, the
          cluster's setting applies.
        type: raw
      warren_protected_networks:
        description: >-
          The networks that tasks on a protected host cannot reach. If unset, they are the link-local networks and the
          clouds' other metadata addresses.
        type: raw
      warren_allow_node_ports:
        description: The private TCP ports of a protected host that tasks may reach, such as 7446 for metrics.
        type: raw
        default: []
      warren_allow_capabilities:
        description: The capabilities that tasks may add to the default set.
        type: raw
        default: []
      warren_allow_devices:
        description: >-
          The host devices that tasks may use, as paths or as CDI kinds such as V(nvidia.com/gpu). A path includes
          everything below it.
        type: raw
        default: []
      warren_allow_sysctls:
        description: The sysctls that tasks may set in addition to the safe ones.
        type: raw
        default: []
      warren_allow_apparmor_profiles:
        description: The AppArmor profiles that tasks may use in addition to the default one, such as V(unconfined).
        type: raw
        default: []
      warren_node_proxies:
        description: Whether to install HAProxy for the service mesh, so that the host can run tasks with a proxy.
        type: raw
        default: true
      warren_image_prune_begin:
        description: >-
          The disk usage, in percent, at which the host starts pruning unused images. V(0) disables automatic
          pruning.
        type: int
        default: 85
      warren_image_prune_end:
        description: The disk usage, in percent, at which the host stops pruning images.
        type: int
        default: 80
      warren_image_pulls_at_once:
        description: The maximum number of concurrent image pulls on a host, from 1 to 100.
        type: int
        default: 3
      warren_sandbox_reserve:
        description: The number of sandboxes that the host creates in advance for new tasks, from 0 to 100.
        type: int
        default: 4
      warren_cluster_unlock_key:
        description: The autolock passphrase, used to unlock managers after a restart.
        type: str
        default: ""
      warren_cluster_name:
        description: The name of the cluster and of its context on the control node.
        type: str
        default: warren
      warren_acme_dns:
        description: The zones whose hosts are validated with DNS-01, each with its provider and credentials.
        type: raw
        default: []
      warren_dns:
        description: Whether this host runs the DNS server for service discovery. See the dns role.
        type: raw
        default: true
      warren_wireguard_interface:
        description: The name of the mesh interface.
        type: str
        default: warren0
      warren_wireguard_driver:
        description: >-
          The WireGuard implementation. V(userspace) is wireguard-go. V(auto) uses the kernel's if available.
        type: str
        choices: [auto, kernel, userspace]
        default: auto
      warren_bundle:
        description: >-
          The offline bundle to install from, on the control node. If empty, hosts install from their package
          repositories.
        type: path
        default: ""
      warren_bundle_host_dir:
        description: The directory in which a host stores its part of the bundle.
        type: path
        default: /opt/warren/bundle
