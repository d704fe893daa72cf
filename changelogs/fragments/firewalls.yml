---
security_fixes:
  - >-
    New clusters keep tasks from link-local services, such as a cloud's metadata service, and from the nodes' SSH, Raft,
    metrics and etcd ports. Existing clusters keep their behavior until you set ``warren_cluster_protect_nodes: true``,
    and ``warren security check`` reports them as RUN-10. ``warren_protect_node``, ``warren_protected_networks`` and
    ``warren_allow_node_ports`` set exceptions for a node.
minor_changes:
  - warren_cluster - the new option ``protect_nodes`` turns node protection on or off.
  - warren_firewall - the new option ``outgoing_tcp_ports`` lists the ports that a host connects to.
bugfixes:
  - >-
    ``site.yml`` no longer reports success on a host whose iptables or nftables rules reject the traffic of tasks, as on
    Oracle Cloud. It adds its rules to the loaded and the saved firewall, or refuses a new host with the commands. A
    firewall with a drop policy that already admits the traffic is accepted.
  - >-
    ``site.yml`` refuses a new host, and warns about a node, if ``nftables.service`` is enabled but its rules are not
    loaded, because they could block the node after its next boot.
