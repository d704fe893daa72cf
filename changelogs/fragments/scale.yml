---
major_changes:
  - >-
    The control plane handles 1,000 nodes and 30,000 tasks with the default timeouts, as measured with three real managers
    and simulated workers. See "Large clusters" in the documentation, and ``make bench-scale``.
  - >-
    When many nodes fall silent at once, the leader keeps their tasks and waits, and then replaces them at a bounded rate.
    Silent nodes get no new tasks and no traffic that other nodes can serve, and rollouts wait for them.
    ``warren cluster info``, ``warren node ls``, the ``node_silent`` event and the ``WarrenNodesSilent`` alert show this.
minor_changes:
  - >-
    Workers receive only the endpoints, peers and settings that changed, resume their sessions after a leader change, and
    back off between attempts. Above 300 nodes, they send fewer heartbeats.
  - >-
    Managers keep serving heartbeats and other calls while they reconcile large deployments, build long lists, plan
    rollouts on many nodes, or apply large declarations.
  - >-
    Managers retain routine task events, task problems, node events and all other events separately, and retain more of
    them in large clusters.
  - Managers use less memory, and idle workers use less CPU time.
  - The leader no longer delays scheduling by up to 200 ms while a client creates many services in a row.
  - >-
    CLI - ``warren service ls``, ``warren stack ls`` and tab completion no longer transfer tasks. The client reads long
    lists of services and nodes in pages, and ``Client.list_services`` accepts ``summary=True``.
  - >-
    Metrics - managers export ``warren_sessions``, ``warren_sessions_resumed_total``, the number and size of assignments,
    and ``warren_manager_event_loop_lag_seconds``, which the ``WarrenManagerOverloaded`` alert uses.
  - >-
    Mesh - new hosts send WireGuard keepalives only on paths through NAT. Upgraded nodes keep sending them to all peers
    until you set ``warren_keepalive_peers`` to ``nat``. Set it to ``all`` for hosts behind a stateful firewall that
    blocks the mesh port. ``warren_mesh_peers_answering`` counts idle peers as answering.
  - >-
    Mesh - with more than 50 nodes, ``warren mesh status``, ``warren_mesh_info`` and the check in ``site.yml`` probe a
    sample of the links, and report that they did. ``warren mesh status NODE`` and the module option ``nodes`` test all
    links of a node.
  - >-
    Networking - you can enlarge the task network of a running cluster with ``warren_cluster_extra_task_networks``,
    the ``extra_task_networks`` option of ``warren_cluster``, or ``warren cluster update --extra-task-networks``.
    Tasks keep running.
  - >-
    Networking - ``warren cluster info`` shows how full the mesh, task and virtual IP networks are. From 80%, it warns,
    as do ``warren_cluster``, ``site.yml`` and the new alert ``WarrenNetworkFilling``. ``site.yml`` stops before it
    changes anything if the new hosts do not fit.
  - >-
    Hosts - the limits of the kernel's neighbor and connection tracking tables are raised, but never lowered. See
    ``warren_neighbor_table_size`` and ``warren_conntrack_max``.
  - >-
    Playbooks - ``site.yml``, ``upgrade.yml``, ``reset.yml`` and ``mesh.yml`` no longer read the variables of all hosts
    once for each host, and workers no longer pass one at a time through the steps that restart managers.
bugfixes:
  - A new or overloaded leader no longer marks healthy nodes as down while they are reconnecting.
  - A new leader no longer rolls back a rollout whose tasks became ready while there was no leader.
  - Hosts that join at the same time are no longer rejected with an address conflict.
  - >-
    Concurrent applies can no longer give two services the same published port, name in a stack or unshared volume, or
    conflicting TLS options.
  - A service is no longer reported as converged too early if nodes had lagged behind an earlier change of it.
  - >-
    Services with many replicas and a large ``env`` now get their tasks. Log entries are limited by size, and no longer
    only by the number of commands.
  - A change that is too large for the log is rejected with its size and the limit, also in check mode.
  - A pending task that is stopped during a very large change can no longer stay pending forever.
  - Lowering the task history now also removes old tasks of services that have not changed.
