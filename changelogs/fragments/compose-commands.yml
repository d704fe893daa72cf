---
minor_changes:
  - >-
    ``warren compose`` has ``exec``, ``stop``, ``start``, ``restart``, ``cp`` and ``ls``, with Docker's options and the
    service names in the file. A command or option that it lacks names its alternative.
  - >-
    ``warren compose up`` takes service names, ``--no-deps``, ``--force-recreate``, ``--no-recreate``,
    ``--remove-orphans`` and ``--scale``. It ends with the application's URLs and the state of their certificates.
  - >-
    ``warren service stop`` and ``start`` stop a service's tasks and start them again, without changing its spec.
  - "``warren exec`` has ``--env``, ``--workdir`` and ``--detach``."
  - warren_service - add the states ``stopped`` and ``started``.
  - >-
    warren_compose - add the states ``stopped``, ``started`` and ``restarted``, and the options ``services``,
    ``dependencies`` and ``recreate``.
bugfixes:
  - "``warren compose up`` no longer removes a running service because its profile is not enabled."
  - With buildah and Podman, a changed build argument now also changes ``ENV``, ``LABEL`` and other cached instructions.
  - Adding ``:ro`` to a local directory in a Compose file deploys its files without a ``down``. Its volume is kept.
  - No registry is asked about an image that was imported with its digest.
  - "``warren compose config`` prints the top-level ``x-warren``, and escapes ``$`` in YAML, so that its output can be deployed."
