---
minor_changes:
  - "Compose - ``x-warren: {env_file_secrets: true}``, on a service or the project, stores the values of ``env_file`` as
    secrets. Containers get the same variables, and viewers cannot read them."
security_fixes:
  - Plans - the CLI, ``--diff``, the results of failed Ansible tasks and the dashboard hide the values of ``env``,
    ``args``, ``labels`` and similar fields, as events do. To see them, use ``--show-values``, the module option
    ``show_values`` or the variable ``warren_show_values``. JSON output and the REST API still have the values.
  - drift.yml - the report, and the copy that later AWX jobs receive, no longer has the values of these fields.
  - Errors in manifests, Compose files, ``.env`` files, CLI options and survey answers no longer repeat a secret, a
    password or the value of a variable. Neither does the report of ``warren swarm import``.
bugfixes:
  - Plans - a variable or label with an empty value is shown as ``""``. It was missing from ``--diff``, or looked as if
    it were removed.
  - Compose - ``up`` removes a secret or config that a service with ``depends_on`` has stopped using. It took a second
    ``up``.
  - Jobs - a run that sets a variable which the job gets from a secret is refused. The run's value was ignored.
  - Manifests - a value such as ``!!int a`` is reported with its line instead of a traceback.
