---
minor_changes:
  - >-
    ``warren compose up --without-docker-socket``, and ``without_docker_socket`` in ``warren_compose``, ``warren_apply``
    and ``deploy-service.yml``, leave out services that only watch Docker, and run dashboards and collectors without the
    socket. Applications that control Docker are rejected by name.
  - >-
    Compose files can have top-level ``jobs``, ``pid: host``, ``ipc: host``, ``volumes_from``, ``runtime: nvidia``,
    services in the network of a VPN container, and read-only directories and files of up to 1 GiB.
  - >-
    Services have the keys ``host_pid`` and ``host_ipc``, and a mount's ``file`` selects one file of a local volume.
bugfixes:
  - >-
    A Compose service in one of Swarm's job modes is no longer restarted after it has succeeded if its restart policy is
    ``any``.
  - A missing directory that a Compose file mounts at a path such as ``/etc/nginx/conf.d`` is no longer taken for a file.
  - A Compose file that connects to a fixed ``ipv4_address`` is rejected, because no task has that address.
  - >-
    Compose files can have paths such as ``//data`` and ``/dev/dri/``, a ``user`` without a name, and missing
    directories with names such as ``./seafile``.
