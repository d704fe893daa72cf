---
major_changes:
  - Plans - every plan says what the change makes reachable or readable, such as a port, a route or a secret.
    ``--fail-on exposure``, the module option ``fail_on_exposure``, the REST parameter ``fail_on`` and the GitHub
    Action's input ``fail-on`` refuse such a change. The action puts these lines first in its comment.
