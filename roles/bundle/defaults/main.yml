---
# Where the offline bundle is built, on the control node.
warren_bundle_dir: "{{ role_path | realpath | dirname | dirname }}/bundle"
# Debian releases of the hosts.
warren_bundle_releases: [bookworm, trixie]
# Sources of the agent.
warren_bundle_agent: "{{ role_path | realpath | dirname | dirname }}/agent"
# What the roles install. Dependencies are resolved against a minimal Debian.
warren_bundle_packages:
  - ca-certificates
  - conntrack
  - containerd
  - containernetworking-plugins
  - crun
  - haproxy
  - iproute2
  - kmod
  - nftables
  - unbound
  - wireguard-go
  - wireguard-tools
# Further images: {name: registry.example/web:1} is pulled with skopeo; with `archive`, taken from
# that OCI archive on the control node.
warren_bundle_images: []
# Get newer versions from mirror and index even though nothing here changed.
warren_bundle_refresh: false
# Downloads; may be removed at any time.
warren_bundle_cache: "{{ 'bundle' | warren.core.cache_directory }}"
# Bundle to install from; empty to install from the distribution and from a Python index.
warren_bundle: ""
# Where a host keeps its part of it.
warren_bundle_host_dir: /opt/warren/bundle
