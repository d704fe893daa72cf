---
# Registries that need other than https with a certificate of a public authority. Each entry:
#   host: registry.example:5000        as it stands in image names
#   insecure: true                     plain http, or https with any certificate
#   mirrors: [https://mirror.example]  asked first, in this order; https://harbor.example/v2/project
#                                      is a part of a registry
#   ca: /etc/ssl/registry-ca.pem       certificate authority, a file on the host
#   ca_certificate: "{{ lookup('ansible.builtin.file', 'registry-ca.pem') }}"     or its text
warren_containerd_registries: []
# What makes containers: crun, runc, or auto: crun, which is faster, from Debian 13 on.
warren_containerd_oci_runtime: auto
# Image of every task's sandbox, when no bundle brings it.
warren_containerd_sandbox_image: registry.k8s.io/pause:3.9
# Name of the image for sandboxes in the bundle.
warren_containerd_bundled_sandbox_image: warren.local/pause:1

# Bundle to install from, on the control node; empty to install from the distribution.
warren_bundle: ""
# Where a host keeps its part of it.
warren_bundle_host_dir: /opt/warren/bundle
