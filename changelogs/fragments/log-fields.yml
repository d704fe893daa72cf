---
minor_changes:
  - JSON log lines of the daemons have the fields ``service`` and ``task`` if they concern one.
