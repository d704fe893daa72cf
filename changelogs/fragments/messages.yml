---
minor_changes:
  - The top-level ``x-warren`` of a Compose file declares imports, standalone routes, admission policies, custom resource
    definitions and custom resources.
  - The CLI's tables, plans and progress lines shorten image digests to 12 digits. JSON and YAML keep the full values.
  - deploy-service.yml - add ``deploy_take_over``.
  - warren_context - add the option ``keep_current``.
bugfixes:
  - site.yml makes its cluster the current context only if the context is new or no other is current. Alternating between
    two clusters no longer reports a change.
  - "``warren node drain`` prints only what has changed, and a volume's copy in steps of 10 %. The progress of a CA
    rotation names only the first few nodes, and a long progress line is no longer repeated on a terminal."
  - A drain's warning about a local volume says how to move the volume.
  - Hints name the flag of the command or the variable of the playbook, or else a command that has the option.
  - A task that waits for a volume's previous writer or for its move says only that.
  - A lost task has the health ``none``, and its message says that its node went down instead of that it is down.
  - The package ``warren-ansible`` installs a cryptography below 51, so playbooks no longer start with a
    ``CryptographyDeprecationWarning``.
