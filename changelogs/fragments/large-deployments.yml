---
minor_changes:
  - Deployments - ``warren apply``, ``warren compose up``, ``warren compose start`` and the modules wait for all services
    at once, instead of two seconds for each. The jobs that a Compose service depends on run at the same time.
  - Load balancing - one endpoint change of a service with 100 or 1,000 replicas takes each node tens of milliseconds
    instead of seconds.
  - Declarations - the time for which a large apply makes other writes wait grows linearly with its size, also for the
    services of a stack or a Compose project, for routes, and for services that write to volumes.
bugfixes:
  - Deployments - a wait no longer reports ``no manager responded`` for tasks that became ready just before the timeout,
    and no longer succeeds if the managers stop responding during the two seconds for which tasks must stay ready.
  - warren_apply, warren_compose - after a failed wait, ``services``, ``changed`` and the diff cover all services.
  - Compose - if ``up``, ``down``, ``stop`` or ``restart`` fails or is interrupted, the tasks that keep running no longer
    keep the timeout of ``-t``.
