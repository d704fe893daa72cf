---
minor_changes:
  - The CLI loads only the command that runs. ``warren --help`` needs an eighth of the CPU time, and ``warren service ls``
    half.
  - A write needs less CPU time on all managers and in the client, and an idle manager wakes up less often.
bugfixes:
  - A manager that cannot load ``jsonschema-rs`` says so when it validates a custom resource, instead of reporting an
    internal error.
