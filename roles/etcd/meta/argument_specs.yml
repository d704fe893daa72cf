---
argument_specs:
  main:
    short_description: Install and maintain etcd for a cluster
    description:
      - >-
        Installs etcd with its own CA on the group warren_etcd, and adds, replaces and restarts its members one at a
        time.
    author: [The Warren authors]
    options:
      warren_etcd_address:
        description: >-
          The local address on which the member listens. Set it in the inventory. If empty, the host's advertise
          address is used.
        type: str
        default: ""
      warren_etcd_client_port:
        description: The port for clients. It must be the same on all hosts.
        type: int
        default: 2379
      warren_etcd_peer_port:
        description: The port for the other members. It must be the same on all hosts.
        type: int
        default: 2380
      warren_etcd_election_timeout_ms:
        description: >-
          etcd's election timeout. The heartbeat interval is a tenth of it. Raise it for slow disks or networks.
        type: int
        default: 500
      warren_etcd_compaction_retention:
        description: How long etcd keeps deleted and overwritten values.
        type: str
        default: 5m
      warren_etcd_defragment_schedule:
        description: When the members are defragmented, as a systemd calendar event.
        type: str
        default: Sun 03:00
      warren_etcd_extra_arguments:
        description: Additional arguments for etcd, such as --listen-metrics-urls=http://127.0.0.1:2381.
        type: raw
        default: []
      warren_etcd_quota_bytes:
        description: etcd's storage quota. 0 means 8 GiB for the group warren_etcd, and 2 GiB for an existing etcd.
        type: int
        default: 0
      warren_etcd_certificate_days:
        description: >-
          The lifetime of the certificates that Warren issues for etcd. A run renews those with less than half of it
          left.
        type: int
        default: 1825
      warren_etcd_wait_timeout:
        description: The number of seconds to wait for etcd in each step.
        type: int
        default: 60
      warren_cluster_name:
        description: The name of the cluster.
        type: str
        default: warren
