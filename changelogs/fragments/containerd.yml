---
minor_changes:
  - >-
    Debian hosts without a bundle no longer pull ``registry.k8s.io/pause``, which refuses some addresses. They build
    Warren's sandbox image from the package ``catatonit``. Running tasks are not restarted.
    ``warren_containerd_sandbox_image`` is now empty by default, and still selects an image to pull.
  - warren_images - the new option ``sandbox_image`` builds and imports a sandbox image.
  - >-
    The ``runtime`` condition of a node fails, with the cause, if the node cannot create a sandbox, for example because
    a CNI plugin or the sandbox image is missing. The node keeps its tasks, gets no new ones, and recovers by itself.
bugfixes:
  - >-
    No task could start with containerd 2.4, which ignored the directory of the CNI plugins. Warren now writes one
    configuration that containerd 1.6, 1.7 and 2.x read, and ``site.yml`` fails if containerd would ignore a setting.
  - Pruning no longer removes the image of existing sandboxes after the sandbox image has been changed.
