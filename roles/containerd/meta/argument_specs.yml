---
argument_specs:
  main:
    short_description: Install and configure containerd with its network plugins
    description:
      - The configuration suits containerd 1.6, 1.7 and 2.x, cgroup v1 and v2, and hosts that lack
        CAP_SYS_RESOURCE.
    author: [The Warren authors]
    options:
      warren_containerd_registries:
        description: Registries that need other than https with a public certificate.
        type: raw
        default: []
        options:
          host:
            description: The registry, as it stands in image names; docker.io is Docker Hub.
            type: str
            required: true
          insecure:
            description: Plain http, or https with any certificate.
            type: bool
            default: false
          mirrors:
            description: Addresses of mirrors, asked first. Where the API goes on after /v2, with that path.
            type: list
            elements: str
            default: []
          ca:
            description: Certificate authority of the registry and its mirrors, a file on the host.
            type: path
          ca_certificate:
            description: Text of the certificate of the registry's authority, for hosts that do not have it as a file.
            type: str
      warren_containerd_oci_runtime:
        description: What makes containers. V(auto) is crun, which is faster, from Debian 13 on, else runc.
        type: str
        choices: [auto, crun, runc]
        default: auto
      warren_containerd_sandbox_image:
        description: Image of every task's sandbox, when no bundle brings it.
        type: str
        default: registry.k8s.io/pause:3.9
      warren_containerd_bundled_sandbox_image:
        description: Name of the image for sandboxes in the bundle.
        type: str
        default: warren.local/pause:1
      warren_bundle:
        description: Bundle to install from, on the control node; empty for the distribution.
        type: path
        default: ""
      warren_bundle_host_dir:
        description: Where the host keeps its part of the bundle.
        type: path
        default: /opt/warren/bundle
