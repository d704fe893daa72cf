---
argument_specs:
  main:
    short_description: Allow Warren's traffic in the host's firewall
    description:
      - >-
        Adds the missing rules to the host's firewalls, and removes those of Warren's rules
        that are no longer needed. Also tells NetworkManager not to manage Warren's interfaces.
    author: [The Warren authors]
    options: &options
      warren_manage_firewall:
        description: >-
          Whether to add Warren's rules to the host's firewalls. If V(false), the commands
          are only printed.
        type: raw
        default: true
      warren_firewall_zones:
        description: The firewalld zones in which to open ports. If empty, they are detected from the host's addresses.
        type: raw
        default: []
      warren_ingress:
        description: Whether this host serves the routes of services on ports 80 and 443.
        type: raw
        default: "{{ 'warren_edges' in group_names }}"
      warren_node_border:
        description: >-
          Whether this host is a border node, which carries the traffic to and from peered clusters. A cluster has at
          most two. If unset, the value in the cluster is left unchanged.
        type: raw
      warren_cluster_border_port:
        description: >-
          The UDP port for links on border nodes, which is initially 51821. If unset, the value in the cluster is left
          unchanged.
        type: raw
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
      warren_cluster_api_port:
        description: The API port of managers.
        type: int
        default: 7443
      warren_cluster_join_port:
        description: The join port of managers.
        type: int
        default: 7444
      warren_cluster_mesh_port:
        description: The WireGuard UDP port of all nodes.
        type: int
        default: 51820
      warren_gateway_port:
        description: The port of the REST API and the dashboard on managers, such as 7442. 0 disables both.
        type: int
        default: 0
      warren_wireguard_interface:
        description: The name of the mesh interface.
        type: str
        default: warren0

  open:
    short_description: Add the missing firewall rules, and remove none
    description:
      - >-
        Runs before a node's roles or networks change, while it still needs its old rules. The entry point
        C(prune) removes them afterward.
    author: [The Warren authors]
    options: *options

  absent:
    short_description: Remove all of Warren's firewall rules from a host
    description:
      - The administrator's rules are kept, including those that allow the same traffic.
    author: [The Warren authors]
    options: {}
