---
minor_changes:
  - Dashboard - a stack's page has its URLs with the state of their certificates, the merged logs of its services, and
    buttons to restart, stop and start it. The list of services shows their routes.
  - Dashboard - a service's page begins with its tasks and a terminal button, and can stop and start the service.
  - Dashboard - a drain can move local volumes, and says what happens to their tasks otherwise.
  - Dashboard - the menu omits the features that the cluster does not use, and image digests are abbreviated.
  - REST API - added ``/stack-urls/STACK``, ``/stack-logs/STACK``, ``/stacks/STACK/restart`` and ``/used-features``.
    ``/services?short=true`` has the ``urls`` of routes.
bugfixes:
  - Dashboard - the warning about an owner no longer names keys that its files do not have, or a playbook that only made
    the last change.
