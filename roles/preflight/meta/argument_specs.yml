---
argument_specs:
  main:
    short_description: Check whether hosts can become nodes, without changing them
    description:
      - Stops the run before any host is changed, and reports every unmet requirement.
    author: [The Warren authors]
    options:
      warren_preflight_max_clock_skew:
        description: The maximum clock difference between a host and the control node, in seconds.
        type: float
        default: 5
      warren_preflight_min_memory_mb:
        description: The minimum memory of a host, in MiB.
        type: int
        default: 512
      warren_preflight_min_disk_mb:
        description: The minimum free space in /var/lib on a host that is not a node yet, in MiB.
        type: int
        default: 2048
      warren_preflight_foreign_firewalls:
        description: What to do if a firewall that Warren does not manage blocks its traffic.
        type: str
        choices: [refuse, warn, ignore]
        default: refuse
      warren_manage_firewall:
        description: >-
          Whether to add Warren's rules to firewalld, ufw and Docker's forwarding rules. If V(false), the commands
          are only printed.
        type: raw
        default: true
      warren_firewall_zones:
        description: The firewalld zones in which to open ports. If empty, they are detected from the host's addresses.
        type: raw
        default: []
      warren_preflight_mesh:
        description: What to do if nodes of an existing cluster cannot reach each other.
        type: str
        choices: [refuse, warn, ignore]
        default: warn
      warren_preflight_allow_fips:
        description: >-
          Whether to accept a host in FIPS mode, although WireGuard and Warren's other cryptography are not FIPS
          validated.
        type: bool
        default: false
      warren_cluster_name:
        description: The name of the cluster and of its context on the control node.
        type: str
        default: warren
      warren_preflight_releases:
        description: The Debian releases that can use the system runtime.
        type: raw
        default: [bookworm, trixie]
      warren_runtime:
        description: >-
          The source of containerd, Python and the other programs of a node. V(system) is Debian's packages, and
          V(portable) is a self-contained directory under /opt/warren. With V(auto), a node keeps the runtime that
          it has, and a new host gets V(system) if it runs one of O(warren_preflight_releases).
        type: str
        choices: [auto, system, portable]
        default: auto
      warren_ingress:
        description: Whether this host serves the routes of services on ports 80 and 443.
        type: raw
        default: "{{ 'warren_edges' in group_names }}"
      warren_node_border:
        description: >-
          Whether this host is a border node, which carries the traffic to and from peered clusters. A cluster has at
          most two. If unset, the value in the cluster is left unchanged.
        type: raw
      warren_cluster_link_network:
        description: >-
          The network for the links to peered clusters, which is initially 10.94.0.0/15. If unset, the value in the
          cluster is left unchanged.
        type: str
      warren_cluster_border_port:
        description: >-
          The UDP port for links on border nodes, which is initially 51821. If unset, the value in the cluster is left
          unchanged.
        type: raw
      warren_node_proxies:
        description: Whether to install HAProxy for the service mesh, so that the host can run tasks with a proxy.
        type: raw
        default: true
      warren_advertise_address:
        description: >-
          The address at which other nodes reach this host: an IPv4 address, or a name that the host can resolve.
        type: str
        default: "{{ ansible_host | default(inventory_hostname) }}"
      warren_cluster_mesh_network:
        description: The network for the mesh addresses of nodes.
        type: str
        default: 10.86.0.0/16
      warren_cluster_task_network:
        description: The network for task addresses, split into one subnet per node.
        type: str
        default: 10.88.0.0/14
      warren_cluster_extra_task_networks:
        description: More networks for task addresses, for the nodes that do not fit into the first one.
        type: raw
        default: []
      warren_cluster_vip_network:
        description: The network for the virtual IP addresses of services.
        type: str
        default: 10.92.0.0/16
      warren_cluster_api_port:
        description: The API port of managers.
        type: int
        default: 7443
      warren_cluster_join_port:
        description: The join port of managers.
        type: int
        default: 7444
      warren_cluster_raft_port:
        description: The Raft port of managers, inside the mesh.
        type: int
        default: 7445
      warren_cluster_mesh_port:
        description: The WireGuard UDP port of all nodes.
        type: int
        default: 51820
      warren_gateway_port:
        description: The port of the REST API and the dashboard on managers, such as 7442. 0 disables both.
        type: int
        default: 0
