---
argument_specs:
  main:
    short_description: Install and configure containerd with its network plugins
    description:
      - >-
        The configuration supports containerd 1.6, 1.7 and 2.x, cgroup v1 and v2, and hosts without
        CAP_SYS_RESOURCE.
    author: [The Warren authors]
    options:
      warren_containerd_registries:
        description: The registries that need more than HTTPS with a publicly trusted certificate.
        type: raw
        default: []
        options:
          host:
            description: The registry as it appears in image names. Use docker.io for Docker Hub.
            type: str
            required: true
          insecure:
            description: Whether to allow plain HTTP, or HTTPS without certificate verification.
            type: bool
            default: false
          mirrors:
            description: >-
              The URLs of mirrors to try first. If a mirror serves the API under a path below /v2, include that
              path.
            type: list
            elements: str
            default: []
          ca:
            description: The path on the host of the CA certificate for the registry and its mirrors.
            type: path
          ca_certificate:
            description: The registry's CA certificate as text, for hosts that do not have it as a file.
            type: str
      warren_containerd_oci_runtime:
        description: >-
          The OCI runtime. V(auto) selects crun, which is faster, on Debian 13 and later if D-Bus runs, and runc
          otherwise.
        type: str
        choices: [auto, crun, runc]
        default: auto
      warren_containerd_sandbox_image:
        description: >-
          A sandbox (pause) image to pull instead of Warren's own. It is ignored with a bundle or the portable runtime.
        type: str
        default: ""
      warren_containerd_bundled_sandbox_image:
        description: The name of Warren's own sandbox image, which comes from the bundle or is built on the host.
        type: str
        default: warren.local/pause:1
      warren_bundle:
        description: >-
          The offline bundle to install from, on the control node. If empty, hosts install from their package
          repositories.
        type: path
        default: ""
      warren_bundle_host_dir:
        description: The directory in which a host stores its part of the bundle.
        type: path
        default: /opt/warren/bundle
