---
argument_specs:
  main: &main
    short_description: Create or join the cluster, and wait until the nodes are ready
    description:
      - Once the cluster exists, no host is special, and any reachable manager can serve requests.
      - >-
        Managers must join one at a time, so a play that uses the C(main) entry point needs C(serial=1). To join
        workers in parallel, use its parts C(exist), C(join) and C(ready) separately.
    author: [The Warren authors]
    options:
      warren_cluster_name:
        description: The name of the cluster and of its context on the control node.
        type: str
        default: warren
      warren_store:
        description: The storage engine of a new or restored cluster. move-store.yml changes that of an existing one.
        type: str
        choices: [raft, etcd]
        default: raft
      warren_cluster_mesh_network:
        description: The network for the mesh addresses of nodes. It cannot be changed after the cluster is created.
        type: str
        default: 10.86.0.0/16
      warren_cluster_task_network:
        description: >-
          The network for task addresses, split into one subnet per node. It cannot be changed after the cluster
          is created.
        type: str
        default: 10.88.0.0/14
      warren_cluster_extra_task_networks:
        description: >-
          More networks for task addresses, for the nodes that do not fit into the first one. You can add one at any
          time, and remove one that no node uses.
        type: raw
        default: []
      warren_cluster_task_subnet_prefix:
        description: >-
          The prefix length of each node's task subnet. It cannot be changed after the cluster is created.
        type: int
        default: 24
      warren_cluster_vip_network:
        description: The network for the virtual IP addresses of services.
        type: str
        default: 10.92.0.0/16
      warren_cluster_api_port:
        description: The API port of managers. It cannot be changed after the cluster is created.
        type: int
        default: 7443
      warren_cluster_join_port:
        description: The join port of managers. It cannot be changed after the cluster is created.
        type: int
        default: 7444
      warren_cluster_raft_port:
        description: The Raft port of managers, inside the mesh. It cannot be changed after the cluster is created.
        type: int
        default: 7445
      warren_cluster_mesh_port:
        description: The WireGuard UDP port of all nodes. It cannot be changed after the cluster is created.
        type: int
        default: 51820
      warren_cluster_heartbeat_interval:
        description: The interval between a node's heartbeats.
        type: str
        default: 1s
      warren_cluster_node_down_after:
        description: The time without heartbeats after which a node is marked down and its tasks are replaced.
        type: str
        default: 5s
      warren_cluster_task_history:
        description: The number of finished tasks to retain for each slot.
        type: int
        default: 3
      warren_node_mesh_keepalive:
        description: The node's WireGuard keepalive interval. If unset, the value in the cluster is left unchanged.
        type: str
      warren_node_border:
        description: >-
          Whether this host is a border node, which carries the traffic to and from peered clusters. A cluster has at
          most two. If unset, the value in the cluster is left unchanged.
        type: raw
      warren_node_border_address:
        description: >-
          The IPv4 address at which peered clusters reach this border node, or an empty string for the node's own. If
          unset, the value in the cluster is left unchanged.
        type: str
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
      warren_cluster_dns_domain:
        description: The DNS domain of services, which resolve as <service>.<domain>.
        type: str
        default: warren.internal
      warren_cluster_dns_forwarders:
        description: >-
          The upstream DNS servers for all other names. If empty, each host uses those of its own resolver.
        type: raw
        default: []
      warren_cluster_drain_timeout:
        description: >-
          How long a stopping task waits for all nodes to confirm that they no longer send it connections. It also
          limits how long a finishing rollout waits for the nodes to apply it.
        type: str
        default: 3s
      warren_cluster_identity_lifetime:
        description: >-
          The lifetime of the certificates of tasks with an identity or a proxy, from V(30s) to V(365d). V(0s) means
          seven days.
        type: str
        default: 0s
      warren_cluster_protect_nodes:
        description: >-
          Whether to keep tasks from link-local services and from the nodes' private ports. If unset, a new cluster
          does, and an existing one is left unchanged.
        type: raw
      warren_cluster_survive_loss_of:
        description: >-
          V(node), or the key of a node label, if the cluster should survive the loss of any one of these. Check mode
          then warns about a change that makes such an outage worse. If unset, the cluster is left unchanged.
        type: raw
      warren_state_backup:
        description: >-
          The target and schedule for off-site backups of the cluster's state. See
          docs/operate/scheduled-backups.md.
        type: raw
        default: {}
      warren_stacks:
        description: >-
          The stacks that credentials can be limited to, as in the option C(stacks) of M(warren.core.warren_cluster).
          If unset, they are left unchanged.
        type: raw
      warren_identity_providers:
        description: >-
          The OpenID Connect providers with which people and pipelines sign in, as in the option
          C(identity_providers) of M(warren.core.warren_cluster). If unset, they are left unchanged.
        type: raw
      warren_notifications:
        description: >-
          The notification channels and the heartbeat, as in the option C(notifications) of
          M(warren.core.warren_cluster). If unset, they are left unchanged.
        type: raw
      warren_notification_urls:
        description: The URLs to store for C(warren_notifications), by the name of their secret.
        type: raw
      warren_cluster_default_access:
        description: >-
          Which tasks may connect to a service without C(allow_from). V(open) allows all tasks, and V(closed)
          allows only the service's own tasks.
        type: str
        choices: [open, closed]
        default: open
      warren_gateway_port:
        description: The port of the REST API and the dashboard on managers, such as 7442. 0 disables both.
        type: int
        default: 0
      warren_trusted_proxies:
        description: >-
          The networks of proxies in front of the ingress nodes. X-Forwarded-For and X-Forwarded-Proto headers are
          trusted only from these networks.
        type: raw
        default: []
      warren_ingress_settings:
        description: >-
          Ingress settings for all routes, with the same keys as the C(ingress) option of the C(warren_cluster)
          module.
        type: raw
        default: {}
      warren_acme_email:
        description: >-
          The email address of the ACME account for route certificates. By setting it, you accept the CA's terms
          of service. If empty, no certificates are ordered.
        type: str
        default: ""
      warren_acme_directory:
        description: The URL of the ACME directory. If empty, Let's Encrypt is used.
        type: str
        default: ""
      warren_acme_ca:
        description: Additional CA certificates, in PEM format, for verifying the ACME server.
        type: str
        default: ""
      warren_acme_binding_secret:
        description: >-
          The Warren secret that contains "KEY_ID HMAC_KEY", for CAs that require external account binding.
        type: str
        default: ""
      warren_acme_dns:
        description: The zones whose hosts are validated with DNS-01, each with its provider and credentials.
        type: raw
        default: []
      warren_acme_wildcards:
        description: The wildcard certificates to order. The routes that they cover are served with them.
        type: raw
        default: []
      warren_acme_dns_hook:
        description: >-
          Your own program on managers that sets and removes TXT records for DNS-01 challenges. If empty, the
          providers in C(warren_acme_dns) are used.
        type: str
        default: ""
      warren_acme_profile:
        description: The name of the ACME certificate profile to request.
        type: str
        default: ""
      warren_cluster_mesh_mtu:
        description: >-
          The mesh MTU, from 1280 to 9000. If 0, it is derived from the smallest underlay MTU of any node.
        type: int
        default: 0
      warren_cluster_token_expiry:
        description: The lifetime of the join tokens that a run creates.
        type: str
        default: 30m
      warren_cluster_access_valid:
        description: The lifetime of the control node's client certificate. It is renewed automatically when used.
        type: str
        default: 30d
      warren_cluster_wait_timeout:
        description: The number of seconds to wait for a node to be ready.
        type: int
        default: 120
      warren_cluster_check:
        description: Whether to test each new or changed node with a throwaway task.
        type: bool
        default: true
      warren_cluster_check_timeout:
        description: The number of seconds after which a step of that test fails.
        type: int
        default: 30
      warren_cluster_unlock_key:
        description: The autolock passphrase, used to unlock locked managers.
        type: str
        default: ""
      warren_cluster_restore_from:
        description: The backup to restore if no cluster exists. If empty, a new cluster is created.
        type: str
        default: ""
      warren_cluster_restore_passphrase:
        description: >-
          The passphrase of the backup. If empty, the environment variable WARREN_BACKUP_PASSPHRASE is used.
        type: str
        default: ""
      warren_cluster_restore_passphrase_file:
        description: A file on the control node that contains the passphrase, as an alternative.
        type: str
        default: ""
        version_added: 0.4.0
      warren_agent_config:
        description: The settings of the agent role. Only C(volumes_dir) is read here.
        type: raw
        default: {}
      warren_cluster_restore_force:
        description: Whether to restore even if a manager of the original cluster still responds.
        type: bool
        default: false
      warren_node_name:
        description: The node name of this host. It must be a DNS label.
        type: str
        default: "{{ inventory_hostname | warren.core.node_name }}"
      warren_node_labels:
        description: The node's labels. If unset, the labels in the cluster are left unchanged.
        type: raw
      warren_node_availability:
        description: The node's availability. If unset, the value in the cluster is left unchanged.
        type: str
        choices: [active, pause, drain]
  sought: *main
  exist: *main
  restorable: *main
