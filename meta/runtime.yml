---
requires_ansible: ">=2.19.14"
action_groups:
  # These modules call the cluster API and share its connection options.
  warren:
    - warren_access
    - warren_apply
    - warren_autolock
    - warren_backup
    - warren_ca
    - warren_certificate
    - warren_cluster
    - warren_cluster_info
    - warren_compose
    - warren_config
    - warren_config_info
    - warren_copy
    - warren_exec
    - warren_lease
    - warren_image
    - warren_job
    - warren_logs
    - warren_mesh_info
    - warren_mesh_keys
    - warren_node
    - warren_node_info
    - warren_prune
    - warren_rebalance
    - warren_rollout
    - warren_rollout_info
    - warren_route
    - warren_secret
    - warren_secret_info
    - warren_secret_keys
    - warren_service
    - warren_service_info
    - warren_store
    - warren_volume
    - warren_volume_hold
    - warren_volume_info
