---
argument_specs:
  main:
    short_description: Build the offline bundle on the control node
    description:
      - Builds only what is missing or out of date, so it is safe to run at any time.
    author: [The Warren authors]
    options:
      warren_bundle_dir:
        description: The directory on the control node in which the offline bundle is built.
        type: path
        default: "{{ role_path | realpath | dirname | dirname }}/bundle"
      warren_bundle_releases:
        description: The Debian releases to build for, V(portable) for the portable runtime, V(etcd) and V(restic).
        type: raw
        default: [bookworm, trixie, portable, etcd, restic]
      warren_bundle_architectures:
        description: The architectures of the hosts, V(amd64) or V(arm64). If empty, that of the control node is used.
        type: raw
        default: []
      warren_bundle_mirror: &mirror
        description: >-
          The URL of the Debian archive from which the portable runtime is built. If empty, the mirror of the control
          node's apt is used, or else deb.debian.org.
        type: str
        default: ""
      warren_bundle_security_mirror: &security_mirror
        description: The URL of Debian's security archive. If empty, it is chosen like O(warren_bundle_mirror).
        type: str
        default: ""
      warren_bundle_agent:
        description: The agent's source directory.
        type: path
        default: "{{ role_path | realpath | dirname | dirname }}/agent"
      warren_bundle_packages:
        description: The Debian packages that the roles install.
        type: raw
        default:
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
      warren_bundle_images:
        description: Additional images to include in the bundle.
        type: raw
        default: []
        options:
          name:
            description: The full name of the image.
            type: str
            required: true
          archive:
            description: An OCI archive on the control node. If omitted, the image is pulled with skopeo.
            type: path
      warren_bundle_refresh:
        description: >-
          Whether to fetch newer versions from the mirror and the package index even if no input has changed.
        type: raw
        default: false
      warren_bundle_cache:
        description: The directory in which downloads are cached.
        type: path
        default: "{{ 'bundle' | warren.core.cache_directory }}"

  verify:
    short_description: Reject an incomplete or corrupted bundle before any host is changed
    description:
      - Reads the bundle on the control node and verifies the checksum of every file.
      - Builds the portable runtime if a host needs it and there is no bundle.
    author: [The Warren authors]
    options:
      warren_bundle: &bundle
        description: >-
          The offline bundle to install from, on the control node. If empty, hosts install from their package
          repositories.
        type: path
        default: ""
      warren_bundle_mirror: *mirror
      warren_bundle_security_mirror: *security_mirror
      warren_runtime_refresh: &refresh
        description: Whether to rebuild the portable runtime from Debian's current packages, and install it.
        type: raw
        default: false

  host:
    short_description: Copy the bundle to a host
    description:
      - Copies the files for the host's Debian release, and removes files left over from an earlier bundle.
      - Installs the portable runtime on a host that uses it.
    author: [The Warren authors]
    options:
      warren_bundle: *bundle
      warren_runtime_refresh: *refresh
      warren_bundle_host_dir:
        description: The directory in which a host stores its part of the bundle.
        type: path
        default: /opt/warren/bundle
