---
# What pip installs when there is no bundle; empty: a wheel built from the sources below. Either way
# pip gets what the agent imports from the host's index.
warren_agent_package: ""
# Sources of the agent, and where their wheel is built, on the control node.
warren_agent_sources: "{{ role_path | realpath | dirname | dirname }}/agent"
warren_agent_cache: "{{ 'agent' | warren.core.cache_directory }}"
# How much the daemons write to the journal: debug, info, warning or error.
warren_agent_log_level: info
# How: text for people, or json, an object on each line, for programs.
warren_agent_log_format: text
# Where managers listen for the API and for joining.
warren_agent_listen_address: 0.0.0.0
# Whether published ports answer IPv6 clients: always, never, or auto, which is unless a firewall of the
# host filters forwarded packets.
warren_published_ipv6: auto
# Names of a manager that browsers and scripts may use for it, besides its own name and addresses.
warren_gateway_names: []
# Files on a manager with a certificate for them, with its chain, and with its key; empty: one of the
# cluster's CA.
warren_gateway_certificate: ""
warren_gateway_key: ""
# Paths of the host that tasks may mount, with all below; none unless they are here. Those in /home,
# /root, /run/user and /tmp are hidden from the agent, and cannot be mounted.
warren_bind_paths: []
# What tasks on this host may have besides the usual: be privileged, which is as good as root on the
# host; capabilities, such as NET_ADMIN; devices, as paths with all below; sysctls.
warren_allow_privileged: false
warren_allow_capabilities: []
warren_allow_devices: []
warren_allow_sysctls: []
# AppArmor profiles that tasks may use besides the default one, such as unconfined.
warren_allow_apparmor_profiles: []
# How full the disk of images may get, in percent, before a host removes those that nothing needs, and
# how full it may stay then. Begin 0: it removes none by itself.
warren_image_prune_begin: 85
warren_image_prune_end: 80
# How many images a host pulls at once, from 1 to 100.
warren_image_pulls_at_once: 3
# How many sandboxes a host keeps ready, from 0 to 100. A task that gets one starts in half the time.
warren_sandbox_reserve: 4
# Further keys of /etc/warren/warren.toml, as text.
warren_agent_config: {}
# Passphrase of autolock, from a vault: managers that are restarted are unlocked with it. Empty: not.
warren_cluster_unlock_key: ""
# Name of the cluster, and of the context file on the control node that it is done with.
warren_cluster_name: warren
# Names of services on this host; see the role dns.
warren_dns: true

# Bundle to install from, on the control node; empty to install from the distribution and an index.
warren_bundle: ""
# Where a host keeps its part of it.
warren_bundle_host_dir: /opt/warren/bundle
# Name of the mesh interface.
warren_wireguard_interface: warren0
# `kernel`, `userspace` (wireguard-go), or `auto`: the kernel's if it has one.
warren_wireguard_driver: auto
