---
# The registries that need more than HTTPS with a publicly trusted certificate. Each entry can have:
#   host: registry.example:5000        the registry as it appears in image names
#   insecure: true                     allow plain HTTP, or HTTPS without certificate verification
#   mirrors: [https://mirror.example]  mirrors to try first, in order; a URL can include a path, such
#                                      as https://harbor.example/v2/project
#   ca: /etc/ssl/registry-ca.pem       the path of the CA certificate on the host
#   ca_certificate: "{{ lookup('file', 'registry-ca.pem') }}"     or the CA certificate itself
warren_containerd_registries: []
# The OCI runtime: crun, runc or auto. With auto, Debian 13 and later use crun, which is faster, if D-Bus runs.
warren_containerd_oci_runtime: auto
# A sandbox (pause) image to pull instead of Warren's own. It is ignored with a bundle or the portable runtime.
warren_containerd_sandbox_image: ""
# The name of Warren's own sandbox image, which comes from the bundle or is built on the host.
warren_containerd_bundled_sandbox_image: warren.local/pause:1

# The offline bundle to install from, on the control node. If empty, hosts install from their package
# repositories.
warren_bundle: ""
# The directory in which a host stores its part of the bundle.
warren_bundle_host_dir: /opt/warren/bundle
