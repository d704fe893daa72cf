---
minor_changes:
  - Installation - ``site.yml`` applies all packages, files and units of a host in one task, which lists its changes. An
    unchanged host runs one module. The roles, their variables and their tags are the same, but ``--start-at-task``
    accepts only ``Gather host facts for the agent``, and the header of a generated file takes ``ansible_managed`` only
    from a variable.
  - Installation - workers no longer get the libraries for admission policies and schemas, which halves their Python
    environment. A promotion adds them. The package ``warren-cluster`` has the new extra ``worker``.
  - Bundles - a build, including that of the portable runtime, shows its progress.
bugfixes:
  - Installation - if a run fails or is interrupted between a change and the restart that it requires, the next run
    does that restart. It used to report no change while the old program or configuration kept running.
  - Standalone mesh - the mesh daemon is restarted after the agent package has changed.
  - Installation - while a manager is missing, ``site.yml`` no longer restarts a manager that the quorum depends on.
