---
argument_specs:
  main:
    short_description: Remove Warren, its state and all tasks from hosts
    description:
      - >-
        Debian packages are kept. Local volumes and pushed images are kept unless you request their removal. The
        previous containerd configuration is restored.
    author: [The Warren authors]
    options:
      warren_reset_confirm:
        description: Nothing is removed unless this is V(yes).
        type: str
        default: "no"
      warren_reset_volumes:
        description: Local volumes, which hold user data, stay on the hosts unless this is V(yes).
        type: str
        default: "no"
      warren_reset_images:
        description: Pushed images, of which the hosts may have the only copies, stay on them unless this is V(yes).
        type: str
        default: "no"
        version_added: 0.4.0
      warren_agent_config:
        description: The settings of the agent role. Only C(volumes_dir) is read here.
        type: raw
        default: {}
      warren_cluster_name:
        description: The name of the cluster and of its context on the control node.
        type: str
        default: warren
      warren_node_name:
        description: The node name of this host.
        type: str
        default: "{{ inventory_hostname | warren.core.node_name }}"
      warren_wireguard_interface:
        description: The name of the mesh interface.
        type: str
        default: warren0
