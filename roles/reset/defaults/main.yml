---
# Nothing is removed unless this is `yes`.
warren_reset_confirm: "no"

# Local volumes, which hold user data, stay on the hosts unless this is `yes`.
warren_reset_volumes: "no"

# Pushed images, of which the hosts may have the only copies, stay on them unless this is `yes`.
warren_reset_images: "no"

# The name of the cluster and of its context on the control node.
warren_cluster_name: warren
# The node name of this host.
warren_node_name: "{{ inventory_hostname | warren.core.node_name }}"
# The name of the mesh interface.
warren_wireguard_interface: warren0
# The settings of the agent role. Only `volumes_dir` is read here.
warren_agent_config: {}
