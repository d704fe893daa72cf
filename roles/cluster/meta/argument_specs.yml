---
argument_specs:
  main: &main
    short_description: Create the cluster or join it, and wait until nodes are ready
    description:
      - After the cluster is created no host is special. Any manager that can be reached serves.
      - Managers must join one after another, so a play with main has C(serial=1). The entry points
        exist, join and ready are its parts, for plays that let workers join all at once.
    author: [The Warren authors]
    options:
      warren_cluster_name:
        description: Name of the cluster, and of the context file on the control node.
        type: str
        default: warren
      warren_cluster_mesh_network:
        description: Network of the nodes' addresses in the mesh; fixed when the cluster is created.
        type: str
        default: 10.86.0.0/16
      warren_cluster_task_network:
        description: Network that is cut into one subnet for the tasks of each node; fixed likewise.
        type: str
        default: 10.88.0.0/14
      warren_cluster_task_subnet_prefix:
        description: Prefix length of those subnets; fixed likewise.
        type: int
        default: 24
      warren_cluster_vip_network:
        description: Network of the services' virtual addresses.
        type: str
        default: 10.92.0.0/16
      warren_cluster_api_port:
        description: Port of the API on managers; fixed likewise.
        type: int
        default: 7443
      warren_cluster_join_port:
        description: Port for joining on managers; fixed likewise.
        type: int
        default: 7444
      warren_cluster_raft_port:
        description: Port of Raft on managers, inside the mesh; fixed likewise.
        type: int
        default: 7445
      warren_cluster_mesh_port:
        description: UDP port of WireGuard on all nodes; fixed likewise.
        type: int
        default: 51820
      warren_cluster_heartbeat_interval:
        description: Time between two heartbeats of a node.
        type: str
        default: 1s
      warren_cluster_node_down_after:
        description: Time without heartbeats after which a node is down and its tasks are replaced.
        type: str
        default: 5s
      warren_cluster_task_history:
        description: Number of ended tasks that are kept for each slot.
        type: int
        default: 3
      warren_node_mesh_keepalive:
        description: How often the node sends to each silent peer. Left as it is when not set.
        type: str
      warren_cluster_dns_domain:
        description: Services are found as <service>.<domain>.
        type: str
        default: warren.internal
      warren_cluster_dns_forwarders:
        description: Addresses that answer for all other names; those of each host's own resolver
          when empty.
        type: raw
        default: []
      warren_cluster_drain_timeout:
        description: How long a stop waits for nodes to say that they send the task no more
          connections, and the end of a rollout until they follow it.
        type: str
        default: 3s
      warren_cluster_default_access:
        description: Whom services answer that have no allow_from. Every task when open, their own
          tasks when closed.
        type: str
        choices: [open, closed]
        default: open
      warren_gateway_port:
        description: Port of the REST API and the browser's view on managers, such as 7442. They are
          off when it is 0.
        type: int
        default: 0
      warren_trusted_proxies:
        description: Networks of proxies in front of the edge nodes. Only their X-Forwarded-For and
          X-Forwarded-Proto headers are trusted.
        type: raw
        default: []
      warren_ingress_settings:
        description: Settings of the edge nodes for all routes, with the keys of the option ingress of
          the module warren_cluster.
        type: raw
        default: {}
      warren_acme_email:
        description: Address of the account that certificates of routes are ordered with. Who gives
          it accepts the authority's terms of service. None are ordered when empty.
        type: str
        default: ""
      warren_acme_directory:
        description: Address of the authority's ACME directory; that of Let's Encrypt when empty.
        type: str
        default: ""
      warren_acme_ca:
        description: Certificates, as PEM, by which the authority's own server is known.
        type: str
        default: ""
      warren_acme_binding_secret:
        description: Warren secret with the words KEY_ID HMAC_KEY, for authorities that bind accounts.
        type: str
        default: ""
      warren_acme_dns_hook:
        description: Program on managers that sets and removes TXT records. Certificates for wildcards
          need it.
        type: str
        default: ""
      warren_acme_profile:
        description: Kind of certificate, as the authority calls it.
        type: str
        default: ""
      warren_cluster_mesh_mtu:
        description: Largest packet of the mesh; the smallest that any node's underlay leaves when 0.
        type: int
        default: 0
      warren_cluster_token_expiry:
        description: For how long the join tokens of a run are good.
        type: str
        default: 30m
      warren_cluster_access_valid:
        description: For how long the control node's certificate is good; it renews itself.
        type: str
        default: 30d
      warren_cluster_wait_timeout:
        description: For how many seconds to wait until a node is ready.
        type: int
        default: 120
      warren_cluster_unlock_key:
        description: Passphrase of autolock, with which locked managers are unlocked.
        type: str
        default: ""
      warren_cluster_restore_from:
        description: Backup to make the cluster from when there is none; empty to found a new one.
        type: str
        default: ""
      warren_cluster_restore_passphrase:
        description: Passphrase of the backup; by default the value of WARREN_BACKUP_PASSPHRASE.
        type: str
        default: ""
      warren_cluster_restore_force:
        description: Restore also while a manager of the cluster answers somewhere.
        type: bool
        default: false
      warren_node_name:
        description: Name of this host as a node, a DNS label.
        type: str
        default: "{{ inventory_hostname | warren.core.node_name }}"
      warren_node_labels:
        description: Labels of the node. Left as they are in the cluster when not set.
        type: raw
      warren_node_availability:
        description: Availability of the node. Left as it is in the cluster when not set.
        type: str
        choices: [active, pause, drain]
  sought: *main
  exist: *main
  restorable: *main
