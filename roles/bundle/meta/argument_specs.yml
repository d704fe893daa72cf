---
argument_specs:
  main:
    short_description: Build the offline bundle on the control node
    description:
      - Builds what is missing or out of date and leaves the rest, so it may be run at any time.
    author: [The Warren authors]
    options:
      warren_bundle_dir:
        description: Where the bundle is built.
        type: path
        default: "{{ role_path | realpath | dirname | dirname }}/bundle"
      warren_bundle_releases:
        description: Debian releases of the hosts.
        type: raw
        default: [bookworm, trixie]
      warren_bundle_agent:
        description: Sources of the agent.
        type: path
        default: "{{ role_path | realpath | dirname | dirname }}/agent"
      warren_bundle_packages:
        description: Debian packages that the roles install.
        type: raw
        default:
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
      warren_bundle_images:
        description: Further images to take along.
        type: raw
        default: []
        options:
          name:
            description: Full name of the image.
            type: str
            required: true
          archive:
            description: OCI archive on the control node; without it the image is pulled with skopeo.
            type: path
      warren_bundle_refresh:
        description: Get newer versions even though nothing here changed.
        type: raw
        default: false
      warren_bundle_cache:
        description: Directory for downloads.
        type: path
        default: "{{ 'bundle' | warren.core.cache_directory }}"

  verify:
    short_description: Refuse a bundle that is incomplete or corrupted, before any host is touched
    description:
      - Reads the whole bundle on the control node, and compares each file with its hash.
    author: [The Warren authors]
    options:
      warren_bundle: &bundle
        description: Bundle to install from, on the control node; empty for the distribution.
        type: path
        default: ""

  host:
    short_description: Bring a host its part of the bundle
    description:
      - Copies what the host's release needs, and removes what an earlier bundle left.
    author: [The Warren authors]
    options:
      warren_bundle: *bundle
      warren_bundle_host_dir:
        description: Where the host keeps its part.
        type: path
        default: /opt/warren/bundle
