---
# The directory on the control node in which the offline bundle is built.
warren_bundle_dir: "{{ role_path | realpath | dirname | dirname }}/bundle"
# The Debian releases to build the bundle for, `portable` for all hosts with the portable runtime, `etcd`
# for the hosts in the group warren_etcd, and `restic` for scheduled backups.
warren_bundle_releases: [bookworm, trixie, portable, etcd, restic]
# The architectures of the hosts: amd64, arm64 or both. If empty, that of the control node is used.
warren_bundle_architectures: []
# The URLs of Debian's archive and of its security archive, from which the portable runtime is built. If empty,
# the mirrors of the control node's apt are used, or else deb.debian.org.
warren_bundle_mirror: ""
warren_bundle_security_mirror: ""
# Whether to rebuild the portable runtime from Debian's current packages, and install it. Use it with upgrade.yml.
warren_runtime_refresh: false
# The agent's source directory.
warren_bundle_agent: "{{ role_path | realpath | dirname | dirname }}/agent"
# The Debian packages that the roles install. Dependencies are resolved against a minimal Debian system.
warren_bundle_packages:
  - ca-certificates
  - conntrack
  - containerd
  - containernetworking-plugins
  - crun
  - haproxy
  - iproute2
  - keepalived
  - kmod
  - nftables
  - unbound
  - wireguard-go
  - wireguard-tools
# Additional images to include. An entry such as {name: registry.example/web:1} is pulled with skopeo. If it
# has `archive`, it is read from that OCI archive on the control node instead.
warren_bundle_images: []
# Whether to fetch newer versions from the mirror and the package index even if no input has changed.
warren_bundle_refresh: false
# The download cache. It is safe to delete at any time.
warren_bundle_cache: "{{ 'bundle' | warren.core.cache_directory }}"
# The offline bundle to install from, on the control node. If empty, hosts install from their package
# repositories.
warren_bundle: ""
# The directory in which a host stores its part of the bundle.
warren_bundle_host_dir: /opt/warren/bundle
