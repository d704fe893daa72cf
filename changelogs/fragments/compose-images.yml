---
minor_changes:
  - >-
    ``warren compose up`` and ``warren_compose`` pin each tag to a digest, so a drain, or ``down``
    and ``up``, no longer changes a service's version. ``warren compose pull``, ``up --pull``, the
    module's ``pull`` and ``pull_policy: always`` resolve tags again. Existing projects are pinned at
    their next ``up``, without a restart.
  - >-
    Compose projects use the ``HEALTHCHECK`` of their images, so a version that fails it is rolled
    back. A running service gets the check with its next change. Set ``healthcheck: {disable: true}``
    where it cannot pass. An image that an earlier release built gets it with its next build.
  - >-
    In a Compose file, a route, a health check or a sidecar proxy that has no port uses the image's
    ``EXPOSE``.
