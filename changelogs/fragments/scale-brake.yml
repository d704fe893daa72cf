---
minor_changes:
  - When many nodes fall silent at once, the leader keeps their tasks and waits, and then replaces
    them at a bounded rate. Silent nodes get no new tasks and no traffic that other nodes can serve,
    and rollouts wait for them. ``warren cluster info``, ``warren node ls``, the ``node_silent`` event
    and the ``WarrenNodesSilent`` alert show this.
  - Managers export ``warren_manager_event_loop_lag_seconds``, which the ``WarrenManagerOverloaded``
    alert uses.
bugfixes:
  - A new or overloaded leader no longer marks healthy nodes as down while they are reconnecting.
  - A new leader no longer rolls back a rollout whose tasks became ready while there was no leader.
