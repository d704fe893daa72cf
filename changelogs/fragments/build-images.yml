---
minor_changes:
  - >-
    ``build`` in Compose files and manifests builds images with the control node's Docker, Podman or buildah, pushes
    them to the cluster and deploys them by digest. Unchanged sources cause no build and no rollout, and check mode
    builds nothing. ``warren compose build`` builds without deploying. See ``docs/building-images.md``.
breaking_changes:
  - >-
    A Compose service that has both ``build`` and ``image`` is now built if the image has no registry or account in
    its name, if ``pull_policy`` is ``build`` or ``never``, or if the service is new and the registry lacks the image.
    Secrets that only a build uses are no longer stored in the cluster.
