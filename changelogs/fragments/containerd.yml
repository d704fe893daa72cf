---
minor_changes:
  - >-
    Debian hosts without a bundle no longer pull ``registry.k8s.io/pause``, which refuses some addresses. They build
    Warren's sandbox image from the package ``catatonit``. Running tasks are not restarted.
    ``warren_containerd_sandbox_image`` is now empty by default, and still selects an image to pull.
  - warren_images - the new option ``sandbox_image`` builds and imports a sandbox image.
