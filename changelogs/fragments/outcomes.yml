---
minor_changes:
  - canary-service.yml, blue-green-service.yml - accept ``compose``, and ``service_name`` to select one of its services.
  - warren_apply - add the option ``update_overrides``. The result of a secret or config lists the ``rollouts`` that its
    new value starts.
  - warren_rollout - add the result ``summary``.
  - warren_secret, warren_config - add the result ``rollout_states``.
bugfixes:
  - "``warren compose up``, ``warren_compose`` and deployments of Compose files start the tasks that have exited, as Docker
    does, and dry runs show that. Services that others wait for with ``service_completed_successfully`` are not repeated."
  - A restart starts tasks that have exited with code 0. It reported success and left them stopped.
  - A service with ports whose tasks have all exited is a critical problem, is not converged, and fails a wait. Its tasks
    stay in ``warren_service_tasks_desired``. A rollout whose new tasks exit with code 0 fails, and keeps the old tasks.
  - A service's status no longer counts tasks on silent nodes as running.
  - Dry runs and check mode show the rollouts that a new value of a secret or config starts.
  - A Compose deployment no longer reports a service as unchanged if a new secret or config rolled it out before its
    turn in the start order.
  - "``warren secret rotate``, ``warren config update`` and rotate-secret.yml no longer report a rollout as finished while it
    waits for promotion."
  - Pruning waits until a service's tasks have stopped before it reports the service as removed.
  - Commands and modules warn if an edge node has not applied a changed route by the end of the wait.
  - "``warren certificate renew`` and ``warren node rotate-key`` no longer report a certificate or node that was removed in
    the meantime as renewed or rotated. ``warren task stop`` says if the task has already ended."
  - A module that fails after it has changed the cluster reports ``changed``.
  - canary-service.yml, blue-green-service.yml - the summary shows the state after the last promotion, and the recap
    counts a deployment that was rolled back as a change.
  - deploy-service.yml - fail if ``deploy_update`` is set without ``service`` or ``services``. It was ignored.
  - promote.yml, rollback.yml, rotate-secret.yml, run-job.yml - in check mode, the summary says what would happen.
  - warren_autolock - warn about managers that did not respond and may still be locked.
  - A write that ends with an internal error of a manager says that its outcome is unknown. It was reported as failed,
    although it may have been applied. A dry run that times out no longer says that it may have made a change.
  - The dashboard no longer confirms an action that changed nothing.
