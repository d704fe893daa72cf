---
argument_specs:
  main:
    short_description: Install the agent with its units and configuration
    description:
      - Installs the Python package in an environment of its own, and starts the daemons on members of a cluster.
    author: [The Warren authors]
    options:
      warren_agent_package:
        description: What pip installs when there is no bundle; empty for a wheel of the sources.
        type: str
        default: ""
      warren_agent_sources:
        description: Sources of the agent, on the control node.
        type: path
        default: "{{ role_path | realpath | dirname | dirname }}/agent"
      warren_agent_cache:
        description: Where their wheel is built, on the control node.
        type: path
        default: "{{ 'agent' | warren.core.cache_directory }}"
      warren_agent_log_level:
        description: How much the daemons write to the journal.
        type: str
        choices: [debug, info, warning, error]
        default: info
      warren_agent_log_format:
        description: How they write it, for people or for programs.
        type: str
        choices: [text, json]
        default: text
      warren_published_ipv6:
        description: >-
          Whether published ports answer IPv6 clients. With auto they do, unless a firewall of the host
          filters forwarded packets.
        type: str
        choices: [auto, always, never]
        default: auto
      warren_agent_listen_address:
        description: Where managers listen for the API and for joining.
        type: str
        default: 0.0.0.0
      warren_agent_config:
        description: Further keys of /etc/warren/warren.toml.
        type: raw
        default: {}
      warren_gateway_names:
        description: Names of a manager that browsers and scripts may use for its REST API, besides its
          own name and addresses. `warren ui` opens the first.
        type: raw
        default: []
      warren_gateway_certificate:
        description: File on a manager with a certificate for these names, and its chain. One of the
          cluster's CA when empty.
        type: str
        default: ""
      warren_gateway_key:
        description: File on a manager with the key of that certificate.
        type: str
        default: ""
      warren_bind_paths:
        description: Paths of the host that tasks may mount, with all below.
        type: raw
        default: []
      warren_allow_privileged:
        description: Whether tasks may be privileged, which is as good as root on the host.
        type: raw
        default: false
      warren_allow_capabilities:
        description: Capabilities that tasks may have besides the usual ones.
        type: raw
        default: []
      warren_allow_devices:
        description: Devices of the host that tasks may use, as paths with all below.
        type: raw
        default: []
      warren_allow_sysctls:
        description: Sysctls that tasks may set for themselves besides the safe ones.
        type: raw
        default: []
      warren_allow_apparmor_profiles:
        description: AppArmor profiles that tasks may use besides the default one, such as V(unconfined).
        type: raw
        default: []
      warren_image_prune_begin:
        description: >-
          How full the disk of images may get, in percent, before the host removes those that nothing
          needs; 0 for never.
        type: int
        default: 85
      warren_image_prune_end:
        description: How full it may stay then, in percent.
        type: int
        default: 80
      warren_image_pulls_at_once:
        description: How many images the host pulls at once, from 1 to 100.
        type: int
        default: 3
      warren_sandbox_reserve:
        description: How many sandboxes the host keeps ready for its next tasks, from 0 to 100.
        type: int
        default: 4
      warren_cluster_unlock_key:
        description: Passphrase of autolock, with which restarted managers are unlocked.
        type: str
        default: ""
      warren_cluster_name:
        description: Name of the cluster, and of the context file on the control node.
        type: str
        default: warren
      warren_dns:
        description: Names of services on this host; see the role dns.
        type: raw
        default: true
      warren_wireguard_interface:
        description: Name of the mesh interface.
        type: str
        default: warren0
      warren_wireguard_driver:
        description: The kernel's WireGuard, wireguard-go, or the kernel's if it has one.
        type: str
        choices: [auto, kernel, userspace]
        default: auto
      warren_bundle:
        description: Bundle to install from, on the control node; empty for distribution and index.
        type: path
        default: ""
      warren_bundle_host_dir:
        description: Where the host keeps its part of the bundle.
        type: path
        default: /opt/warren/bundle
