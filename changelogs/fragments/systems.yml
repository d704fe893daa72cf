---
major_changes:
  - >-
    Hosts can run Ubuntu, the Red Hat family and other 64-bit Linux systems, on amd64 and arm64. They get a portable
    runtime under ``/opt/warren``, which ``site.yml`` builds on any control node. Debian 12 and 13 keep their packages,
    unless you set ``warren_runtime`` to ``portable``. See ``docs/systems.md`` for what is tested.
minor_changes:
  - >-
    ``upgrade.yml -e warren_runtime_refresh=true`` installs Debian's current security updates into the portable
    runtime, while tasks keep running.
  - >-
    A bundle includes the portable runtime by default, and can hold two architectures
    (``warren_bundle_architectures``). To omit the runtime, set ``warren_bundle_releases`` to ``[bookworm, trixie]``.
