---
# The local address on which the member listens. Set it in the inventory. If empty, the host's advertise address is
# used.
warren_etcd_address: ""
# The port for clients. It must be the same on all hosts.
warren_etcd_client_port: 2379
# The port for the other members. It must be the same on all hosts.
warren_etcd_peer_port: 2380
# etcd's election timeout. The heartbeat interval is a tenth of it. Raise it for slow disks or networks.
warren_etcd_election_timeout_ms: 500
# How long etcd keeps deleted and overwritten values.
warren_etcd_compaction_retention: 5m
# When the members are defragmented, as a systemd calendar event.
warren_etcd_defragment_schedule: Sun 03:00
# Additional arguments for etcd, such as --listen-metrics-urls=http://127.0.0.1:2381.
warren_etcd_extra_arguments: []
# etcd's storage quota. 0 means 8 GiB for the group warren_etcd, and 2 GiB for an existing etcd.
warren_etcd_quota_bytes: 0
# The lifetime of the certificates that Warren issues for etcd. A run renews those with less than half of it left.
warren_etcd_certificate_days: 1825
# The number of seconds to wait for etcd in each step.
warren_etcd_wait_timeout: 60
# The name of the cluster.
warren_cluster_name: warren
