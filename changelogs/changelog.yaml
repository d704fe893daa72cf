---
ancestor: null
releases:
  0.1.0:
    changes:
      breaking_changes:
        - Private registries - ``registry_auth`` and ``--registry-user`` of development
          versions are removed, because they stored the password unencrypted. Store
          the credentials in a secret and name it in ``registry_secret``; existing
          services keep their credentials until you do.
        - Rollouts - a revision that fails is rolled back by default. Set ``update.on_failure``
          to ``pause`` to halt the rollout instead, as development versions did.
      major_changes:
        - Backup and recovery - ``backup.yml`` writes the cluster state to an encrypted
          file, and ``restore.yml`` restores it on new hosts. ``recover.yml`` recovers
          a cluster that has lost its quorum.
        - Cluster setup - ``site.yml`` creates or extends a cluster from an inventory,
          and can install from an offline bundle. ``reset.yml`` removes Warren from
          hosts.
        - Health checks - a task with an HTTP, TCP or command check receives traffic
          only while it is healthy, and is restarted when it is unhealthy.
        - High availability - managers replicate the cluster state with Raft, and
          acknowledge a write only when a quorum has it on disk. You can promote and
          demote nodes while the cluster runs.
        - Load balancing - each service has a virtual IP address, and can publish
          TCP and UDP ports on every node or only where its tasks run. Tasks are drained
          before they stop.
        - Networking - a WireGuard mesh encrypts the traffic between nodes, and ``rotate-mesh-keys.yml``
          rotates its keys. ``mesh.yml`` sets up a mesh without a cluster.
        - Rollouts - services update with a rolling, blue/green or canary strategy,
          with optional HTTP, command or Prometheus analyses. You can pause, resume,
          promote, abort and roll back a rollout.
        - Secrets and configs - services mount versioned secrets and configs as files,
          and a new version is rolled out like any other change. Secrets are encrypted
          at rest, and autolock protects their keys with a passphrase.
        - Service discovery - every node resolves ``SERVICE.warren.internal``, ``tasks.SERVICE.warren.internal``
          and the SRV records of named ports, even while the managers are down.
        - Services - ``warren_service``, ``warren_apply``, ``deploy-service.yml``
          and the ``warren`` CLI run replicated and global services on containerd.
          Check mode and dry runs show the plan before anything changes.
        - Volumes - tasks can mount local and NFS volumes, tmpfs and allowed host
          paths. ``backup-volume.yml`` and ``restore-volume.yml`` back up and restore
          local volumes.
      minor_changes:
        - Monitoring - managers and workers export Prometheus metrics. ``warren events``
          lists cluster events, and ``warren mesh status`` measures the links between
          nodes.
        - Private registries - ``registry_secret`` names the secret that an image
          is pulled with, and ``warren_containerd_registries`` configures mirrors
          and private CAs.
      release_summary: The first release. Warren turns the Debian 12 and 13 hosts
        of an Ansible inventory into a container cluster, with rollouts, service discovery,
        load balancing, secrets, volumes and backups.
      security_fixes:
        - Private registries - credentials are sent only to the registry in the image
          name, and never to its mirrors.
    release_date: '2026-11-30'
  0.2.0:
    changes:
      breaking_changes:
        - Backups - a cluster backup contains the CA key only if root creates it on
          a manager. A cluster restored from any other backup gets a new CA, and its
          users need new certificates.
        - Control node - steps on the control node run as the user who runs Ansible,
          even with ``--become``. If your context belonged to root, run ``site.yml
          --tags cluster`` to get your own.
        - Exec - ``warren service exec`` passes its standard input to the command.
          Add ``-n`` in shell loops that read from the same input.
        - Logs - ``warren service logs -o json`` prints one JSON object per line instead
          of plain text. Omit ``-o json``, or read the key ``line``, to get the text.
        - Manifests - ``warren apply`` now applies sections such as ``volumes`` next
          to ``services``, which it used to ignore as playbook variables. Check existing
          files with ``--dry-run``.
        - Metrics - a node with more than 50 peers exports the per-peer ``warren_mesh_peer_*``
          series only at ``/metrics?details=peers``.
        - 'Numbers in text fields - an unquoted ``UMASK: 022`` now reaches the task
          as ``022``, where 0.1.0 read it as an octal number and passed ``18``, so
          applying it creates a new revision and replaces the tasks. To avoid that,
          quote the old value (``UMASK: "18"``); check mode shows all affected values,
          such as ``0x1F`` and ``22:22``.'
        - Python package - the distribution is now named ``warren-cluster``; the import
          name and the commands are unchanged. On the control node, run ``pip uninstall
          warren`` before you install it, and use ansible-core 2.19.14 or later.
        - 'Sizes - ``kB``, ``MB``, ``GB`` and ``TB`` are now powers of 1024, as in
          Docker, instead of 1000, so applying an unchanged ``memory: 100MB`` creates
          a new revision and replaces the tasks. To avoid that, write the old value
          in bytes (``memory: 100000000``); ``M``, ``MiB`` and similar units are unchanged.'
      bugfixes:
        - DNS - hosts still resolve service names after a DHCP renewal, and with resolvconf
          or NetworkManager. Reverse lookups of private addresses are forwarded to
          the host's DNS servers.
        - Images - short names such as ``nginx:1.27`` find images from the offline
          bundle, and pulls fall back to Docker Hub when its mirrors fail.
        - Installation - ``site.yml`` no longer removes Docker's ``containerd.io``
          package, respects held packages and waits for apt locks. It continues without
          an unreachable host, and never uses cached facts to decide whether a cluster
          exists.
        - Logs - a last line without a newline is no longer lost, and commands with
          ``--follow`` no longer hang when a manager stops responding.
        - Managers - a healthy manager no longer exits permanently with status 78
          when two connections to a peer cross. Managers on overloaded hosts keep
          their leader instead of holding repeated elections.
        - Reset - ``reset.yml`` restores the containerd configuration and kernel settings,
          and removes a leftover route that blocked other networks and a new cluster
          on the same hosts.
        - Tasks - a task resolves its own host name, and its ``/etc/hosts`` no longer
          contains the node's entries. Non-root users can listen on ports below 1024
          in tasks that start after the upgrade.
        - Tasks - an invalid or real-time stop signal no longer leaves a task that
          cannot be stopped, and an error in one task no longer crashes the worker.
          A task that exits with 0 and needs no restart no longer fails the deployment.
        - Validation - a malformed mesh key, node address, DNS forwarder or analysis
          header is rejected. Such a value could break the mesh, firewall or DNS on
          every node, or crash each leader in turn.
      major_changes:
        - Access control - ``warren access`` and ``warren_access`` issue, list and
          revoke user certificates with the role operator, viewer or backup. ``rotate-ca.yml``
          replaces the cluster CA and all certificates while the cluster runs.
        - Compose - ``warren compose`` and ``warren_compose`` deploy Compose files
          as stacks, whose services reach each other by short names. Unsupported keys
          are reported with their file and line.
        - Declarations - ``warren apply`` and ``warren_apply`` apply services, routes,
          secrets, configs and volumes from files and directories in one transaction,
          and can prune what is no longer declared. ``drift.yml`` reports where the
          cluster differs from the manifests.
        - Ingress - ``routes`` send HTTP requests to a service by host and path, through
          HAProxy on the hosts in the inventory group ``warren_edges``. Set ``warren_acme_email``
          to get and renew certificates with ACME, or provide your own in ``tls_secret``.
        - 'Jobs - a service with ``mode: job`` runs to completion, on demand or on
          a cron schedule. ``update.before``, ``update.after`` and ``update.on_rollback``
          run a job, such as a database migration, as part of a rollout.'
        - Maintenance - ``upgrade.yml``, ``upgrade-os.yml``, ``maintain.yml``, ``remove-node.yml``,
          ``replace-node.yml``, ``rename-node.yml`` and ``rebalance.yml`` automate
          routine operations. A cluster-wide lease keeps two maintenance runs from
          taking hosts down at the same time.
        - 'Network policy - ``allow_from`` limits which services and networks can
          reach a service. ``warren_cluster_default_access: closed`` denies traffic
          between services by default.'
        - REST API and dashboard - set ``warren_gateway_port`` to serve a REST API
          with an OpenAPI description, and a web dashboard. ``warren token`` manages
          API tokens, and ``warren ui`` opens the dashboard.
        - Swarm import - ``warren swarm import`` reads a Docker Swarm, and writes
          manifests and a plan to migrate it host by host.
      minor_changes:
        - Ansible - the collection adds an inventory plugin, lookups, an event source
          for Event-Driven Ansible, and a playbook that configures AWX. Playbook variables
          accept text from surveys and ``-e name=value``.
        - CLI - ``warren ls``, ``warren ps``, ``warren logs`` and ``warren restart``
          are new, and list commands accept ``--filter``, ``--quiet`` and ``--watch``.
        - Commands in tasks - ``warren exec`` streams input and output, and supports
          a terminal. From Ansible, use ``warren_exec``, ``warren_copy``, ``warren_logs``
          or the connection plugin ``warren.core.task``.
        - Containers - ``security`` sets a read-only root file system, capabilities,
          sysctls, ulimits and devices, within what each node allows. Services also
          have ``init``, ``hostname``, ``extra_hosts``, ``shm_size`` and ``oom_score_adj``.
        - Distribution - a release includes Debian packages of the CLI and an execution
          environment. A GitHub Action posts the plan on pull requests and deploys
          after the merge.
        - Images - nodes remove unused images when their disk fills up, and ``warren
          node prune`` does so on demand. ``resolve`` pins a tag to its digest, and
          tasks run only on architectures that their image supports.
        - Observability - ``warren audit`` shows who changed what, ``warren top``
          shows resource usage, and ``warren support-bundle`` collects diagnostics.
          JSON logs, OpenTelemetry traces, Prometheus alerts and a Grafana dashboard
          are available.
        - Performance - tasks start sooner, because workers keep spare sandboxes and
          use crun on Debian 13. Idle managers and workers use less CPU.
        - Placement - services can spread over zones, pack nodes, run with or apart
          from other services, and preempt services of lower ``priority``. Constraints
          support ``in``, ``not in``, ``exists`` and ``like``.
      release_summary: This release adds HTTP ingress with automatic HTTPS, jobs,
        Compose files, a Docker Swarm import, role-based access, a REST API, a dashboard
        and maintenance playbooks. Read the breaking changes before you upgrade, because
        some unchanged manifests now create a new revision.
      security_fixes:
        - CLI - control sequences in logs, labels and other untrusted text can no
          longer clear or overwrite the terminal, or change its title. Colors are
          kept.
        - Joining - a host that rejoins under an existing node's name must prove that
          it has that node's private mesh key; before, a join token and the public
          key were enough. Upgrade a 0.1.0 host before it rejoins, or remove its node
          first.
        - Managers - a removed or demoted manager can no longer open a session as
          another node and receive that node's secrets. A demoted manager also leaves
          Raft and deletes its copy of the state, which contains the CA key.
        - Networking - virtual addresses, tasks and worker metrics accept traffic
          only from the cluster's nodes and tasks, instead of from any host or container
          with a route to them. Clients that relied on this must use published ports.
        - Rollouts - the user name and password in a Prometheus URL no longer appear
          in messages.
        - Volumes - NFS options are validated, because ``options=bind`` or a ``server``
          that starts with ``-`` could mount host paths outside ``warren_bind_paths``.
          Existing volumes with such options are no longer mounted.
    release_date: '2026-12-26'
  0.3.0:
    changes:
      breaking_changes:
        - Compose - a directory that is mounted without ``:ro`` becomes a volume that
          is filled once, so later changes no longer reach the tasks, and a global
          service cannot mount it if it contains files. Add ``:ro`` to directories
          with configuration or code before the next ``up``.
        - Compose - a port such as ``127.0.0.1:5432:5432``, which was not published,
          is published on that address of every node, so two projects cannot both
          use it. Top-level ``jobs``, which were ignored, are created and run on their
          schedules. A file that connects to a fixed ``ipv4_address`` is rejected.
        - Compose - a service that has both ``build`` and ``image`` is now built if
          the image has no registry or account in its name, if ``pull_policy`` is
          ``build`` or ``never``, or if the service is new and the registry lacks
          the image. Secrets that only a build uses are no longer stored in the cluster.
        - Compose - upgrade the cluster before the next ``up``, which older managers
          reject. That ``up`` replaces the tasks of every service once, because each
          gets ``hostname_aliases`` and a different ``start_period``. Volumes are
          kept. From then on, changing ``container_name`` or a network alias replaces
          the tasks, as in Docker.
        - Compose, Swarm import - ``apparmor:unconfined`` and named AppArmor profiles
          are no longer ignored. Such tasks run only on nodes that allow them with
          ``warren_allow_apparmor_profiles`` or, if unconfined, ``warren_allow_privileged``.
        - 'Compose, Swarm import - the labels of Traefik and caddy-docker-proxy, and
          nginx-proxy''s ``VIRTUAL_HOST``, had no effect. They now create routes,
          which ingress nodes serve, and the proxy is left out. To keep the old behavior,
          add the top-level key ``x-warren: {convert_proxies: false}``, or pass ``--keep-proxy``
          to ``warren swarm import``.'
        - Downgrades - once all managers run 0.3.0, the cluster stores node conditions,
          which older managers cannot read. A downgrade then needs a backup from before
          the upgrade.
        - Firewalls - ``upgrade.yml`` and ``site.yml`` add rules on existing nodes
          that run firewalld, ufw or Docker. Set ``warren_manage_firewall=false``
          to keep managing them yourself.
        - Hosts - ``upgrade.yml`` and ``site.yml`` install HAProxy, with its unit
          masked, on every node for the service mesh, unless ``warren_node_proxies``
          is false. They stop on a host with a Python volume driver that was installed
          by hand, until you list its package in ``warren_agent_packages``.
        - IPv6 - published ports accept IPv6 clients, except on hosts whose firewall
          filters forwarded packets. Before you upgrade, check that external firewalls
          cover IPv6, or set ``warren_published_ipv6`` to ``never``.
        - Ingress - ingress nodes remove the request header ``Warren-Caller``, and
          answer requests for ``/.well-known/warren/ready`` themselves.
        - Messages - help texts, messages, log lines, logger names and Ansible task
          names are reworded, so check scripts that match text or use ``--start-at-task``.
          For example, the task "Host is known, for the agent" is now "Gather host
          facts for the agent". The rewording leaves options, JSON keys, exit codes
          and metrics unchanged.
      bugfixes:
        - ACME - a cluster's first certificate no longer arrives a minute late, and
          a user's secret that has the name of a route's ACME certificate is no longer
          deleted seven days after the route.
        - ACME - orders survive lost responses and slow CAs, and renewals honor ``Retry-After``
          and are retried more often near expiry. No HTTP challenge is attempted while
          the cluster has no ingress node.
        - ACME - the ``acme`` settings can be set and changed on an existing cluster.
          Changing ``warren_acme_directory``, such as from staging to production,
          replaces all ACME certificates.
        - API - a retried call returns the result of its first attempt, so a slow
          apply no longer reports ``unchanged`` and a slow rollback no longer fails.
        - AWX - ``extensions/awx/configure.yml`` can set up a second organization
          without changing the first. Outside ``Default``, the execution environment
          is named ``Warren (ORGANIZATION)``; select it in your own job templates.
        - Certificates - a ``tls_secret`` can list its certificates and key in any
          order, and one that HAProxy cannot serve is rejected with the cause. ``warren
          certificate ls`` reports a certificate that is not valid yet or lacks its
          issuer's certificate.
        - Compose - ``up`` accepts global services, services keep their short names
          in projects with long names, and tmpfs sizes and modes follow Docker.
        - Compose - a service in one of Swarm's job modes is not restarted after it
          has succeeded. Files can have paths such as ``//data``, a ``user`` without
          a name, and missing directories whose names look like those of files.
        - Compose - a task resolves its own service name, aliases and ``hostname``
          to its own address, so it can listen on them. It is not restarted before
          its health check has passed once.
        - Compose - a writable directory always becomes a volume, which is filled
          once from the directory. A directory with a few small files used to become
          a tmpfs, so the application lost what it wrote.
        - Compose - the volume for ``~/data``, ``$HOME/data`` or ``../data`` has the
          same name for every user who deploys. An existing volume with the old name
          stays in use.
        - DNS - queries for unknown names no longer loop between systemd-resolved
          and Warren's DNS server.
        - DNS - the worker of an overloaded host waits 30 seconds instead of 5 before
          it restarts a slow DNS server.
        - Declarations - a plan no longer reports the job of ``update.before`` or
          ``update.after`` as missing if the same declaration creates it after the
          service.
        - Declarations - concurrent applies can no longer give two services the same
          published port, name in a stack or unshared volume, or conflicting TLS options.
          A dry run no longer reports the object that was written last as changed.
        - Declarations - one apply can move or swap published ports, routes, aliases
          and volumes between services. Commands and modules that remove volumes as
          part of an apply, a stack or a Compose project wait until the nodes have
          deleted them.
        - Event source - an action of ``ansible-rulebook`` is no longer aborted if
          it starts while ``warren.core.events`` polls the cluster.
        - Events - a restarted manager no longer reports earlier changes as events
          with the current time.
        - 'GitHub Action - the action updates only its own comment, and does not need
          ``gh``. If you copied ``concurrency: deploy`` from ``docs/install/releases.md``,
          use one group per ref, because a push to a pull request could cancel a waiting
          deployment.'
        - Images - applying a service with a missing or forbidden image no longer
          turns off the detection of architectures and declared volumes for all other
          images of that registry for a minute.
        - Ingress - ``strip_path`` keeps long paths, sets ``X-Forwarded-Prefix``,
          and redirects a GET request for the bare prefix to the prefix with a slash.
          Redirect routes support a query in the target, ``strip_path`` and ``response_headers``.
        - Ingress - a certificate or route that HAProxy rejects affects only that
          route, and WebSockets and uploads survive repeated route changes, within
          a memory limit.
        - Ingress - behind trusted proxies, the client is the last untrusted address
          in ``X-Forwarded-For``. ``X-Forwarded-Proto`` is honored, which prevents
          redirect loops.
        - Ingress - routes of one host have separate affinity cookies, a host's own
          RSA certificate takes precedence over an ECDSA wildcard, and ``Host`` may
          end with a dot.
        - Jobs - a cron step that is larger than its field, such as ``*/90``, is rejected;
          stored schedules keep working. Schedules and rollouts continue after the
          leader's clock was temporarily ahead.
        - 'Jobs - with ``on_lost: fail``, a forced drain, ``warren task stop`` or
          a reboot fails the run instead of restarting it. A scheduled run that finds
          no node fails at ``starting_deadline`` or when the next run is due.'
        - Load balancing - an out-of-window TCP segment no longer resets a connection.
          ``site.yml`` and ``upgrade.yml`` set ``net.netfilter.nf_conntrack_tcp_be_liberal``
          on each node.
        - Load balancing - the cleanup after a task has stopped no longer resets a
          new connection from a client that has reused its source port.
        - Logs - ``warren logs`` shows both the old and the new task of a slot during
          a canary, and ``warren job logs`` shows replaced tasks.
        - Maintenance - ``remove-node.yml`` and ``replace-node.yml`` remove a node
          that goes down during its drain. ``maintain.yml`` and ``upgrade-os.yml``
          wait for the API after they reboot the only manager. ``upgrade-os.yml``
          waits for a running ``apt-get update``, and no longer reboots on every run
          for a kernel that the boot loader does not choose.
        - Maintenance - ``rename-node.yml`` rejects a name that a service's constraints
          do not allow, unless ``rename_moves_tasks`` is set.
        - Maintenance - playbooks validate your task files before they change anything,
          and wait for a node's agent to reconnect before they move on. ``upgrade-os.yml``
          accepts ``maintain_drain_deadline``.
        - Managers - a change larger than 1 MiB no longer stops the leader, and services
          with many replicas and a large ``env`` get their tasks. A change that is
          too large for the log is rejected with its size and the limit, also in check
          mode.
        - Managers - a manager on a host that is short of CPU no longer exempts objects
          from garbage collection again and again.
        - Managers - a manager with a full disk no longer deletes its Raft log; it
          rejects writes until there is space. A missing ``node.json`` or an outdated
          assignment on disk no longer causes a log or a task to be deleted.
        - Managers - a new or overloaded leader no longer marks reconnecting nodes
          as down, or rolls back a rollout whose tasks became ready while there was
          no leader.
        - Managers - demoting or removing a manager right after a leader or membership
          change no longer fails.
        - Manifests - common YAML mistakes, such as a tab or a no-break space, are
          explained with their line number.
        - Mesh - the mesh comes up with kernel WireGuard, the default on hosts with
          Debian's kernel, and preflight accepts the port that Warren's own interface
          uses. Key rotation no longer delays traffic between slow hosts.
        - Modules - a label, variable or header named ``__ansible_type``, ``__ansible_unsafe``
          or ``__ansible_vault`` no longer fails modules or corrupts the inventory.
          It is returned with a trailing dot and a warning.
        - Monitoring - alerts fire for a main process that runs out of memory, a task
          that exits immediately, and a global service that lacks tasks. A failed
          scrape returns status 500.
        - Nodes - a node with a full disk, or a failing mesh, load balancer, DNS server
          or runtime, gets no new tasks, and ``site.yml`` fails with the cause if
          a subsystem does not start. Removing the task that filled a disk frees the
          space.
        - Nodes - hosts that join at the same time no longer get an address conflict,
          and a user other than root can run ``site.yml`` on a control node that is
          also a node.
        - Playbooks - survey answers and ``-e name=value`` stay as typed, where ``1.10``
          became ``1.1`` and ``no`` became ``False``. The lookup ``warren.core.answers``
          returns list elements as text, unless its default is a list of numbers.
        - Published ports - a host process that listens only on IPv6 no longer keeps
          the node from publishing that port over IPv4.
        - Python API - a client no longer ends another thread's call with ``Channel
          closed!`` when it switches to the leader.
        - Python API - seven names of 0.1.0 that were missing in 0.2.0, such as ``warren.bootstrap.backups.Checked``,
          can be imported again.
        - REST API - a token or cookie works even if the client also sends an expired
          certificate or one from another CA.
        - REST API - responses are no longer delayed by 40 ms, and idle connections
          are released sooner.
        - Registries - private CAs that are intermediates or lack the key usage extension
          are accepted, as they are for ACME, Prometheus and the Swarm import. With
          containerd 2, ``resolve`` uses the settings in ``warren_containerd_registries``.
        - Roles - ``cluster`` and the ``host`` entry point of ``bundle`` work without
          an earlier ``preflight``. Before, ``cluster`` did not join a new host to
          an existing cluster, and reported that the host had been removed.
        - Rollouts - ``canary-service.yml``, ``blue-green-service.yml``, ``deploy_update``
          and the AWX canary workflow no longer overwrite a service's ``update`` policy
          and its migration job. If an earlier run did, apply the service's manifest
          again.
        - Services - a service is no longer reported as converged too early if nodes
          had lagged behind an earlier change of it. A pending task that is stopped
          during a very large change no longer stays pending. Lowering the task history
          also removes old tasks of services that have not changed.
        - Swarm import - Swarm jobs become Warren jobs, an image's ``HEALTHCHECK``
          is imported, and constraints on roles and engine labels select the same
          hosts as in the Swarm.
        - Swarm import - the plan starts a stack only when all of its tasks can be
          placed, copies volumes only after their containers have stopped, and does
          not overwrite data in Warren. You can repeat the import during a migration.
        - Tasks - a task that started shortly before a power failure is now removed
          after the reboot. containerd refused that if the task's cached network configuration
          was empty.
        - Tasks - on Debian 13 with AppArmor, the processes of a task can signal each
          other, which PostgreSQL needs. Replace tasks that started before the upgrade
          with ``warren restart``.
        - Tasks - with crun, an exec or health command that exceeds the memory limit
          is killed instead of its task, and on Debian 12 a task cannot exceed its
          limit by swapping. Both apply to tasks created after the upgrade.
        - Upgrades - ``upgrade.yml`` no longer fails after the first manager on a
          cluster that has services.
        - Volumes - a hanging mount or a volume driver that cannot be imported no
          longer blocks other tasks, and ``from_image`` works with images of more
          than 53 layers. An upgrade no longer removes a Python driver silently.
        - Workers - a failed request no longer crashes the worker, and canceling ``warren
          logs`` no longer disconnects it. A restarting agent always gets 30 seconds
          before its node is marked as down. A connection that ends during a write
          no longer logs a traceback.
      major_changes:
        - Admission policies - policies check users' changes with CEL rules or validating
          webhooks, also in check mode. The new role ``deployer`` can change workloads,
          but not the policies.
        - Autoscaling - ``autoscale`` adjusts the replicas of a service between ``min``
          and ``max``, by CPU, memory, requests at the ingress or a Prometheus query.
          Each step is an event with its reason, and an unchanged playbook stays ``ok``.
        - Dashboard - every kind of object has a page, and the overview lists everything
          that needs attention. Charts show the last hour of CPU, memory, network,
          requests and errors without Prometheus. Scaling, restarts, rollbacks, job
          runs and drains show their plan first, and warn if a playbook would undo
          them. Operators can open a terminal in a task.
        - Extension points - volume drivers can be programs in any language, and the
          included driver ``loop`` limits the size of a volume. Custom resources have
          a JSON Schema and a controller, which is a playbook or uses ``warren.sdk``.
          A custom scheduler writes a ranking of the nodes, which services follow
          with ``placement.ranking``.
        - Federation - clusters can be peered with ``peering.yml`` or an invitation
          token. They can then call each other's services (``export_to`` and ``imports``),
          fail over to each other, serve one public name, and share secrets and configs.
        - Images - ``build`` in Compose files and manifests builds images with the
          control node's Docker, Podman or buildah. ``warren image push`` and ``warren_image``
          send only the missing layers to the cluster, which keeps two copies, so
          you need no registry. Unchanged sources cause no build and no rollout.
        - Installation - ``warren init USER@HOST ...`` checks hosts, writes an inventory
          and runs ``site.yml``, to create or extend a cluster. The new Python package
          ``warren-ansible`` installs the CLI, Ansible and the collection with one
          ``pipx`` command.
        - Large clusters - the control plane handles 1,000 nodes and 30,000 tasks,
          as measured with real managers and simulated workers. When many nodes fall
          silent at once, the leader keeps their tasks and waits, and then replaces
          them at a bounded rate.
        - Moving volumes - ``warren volume move`` and ``move`` in ``warren_volume``
          copy a local volume to another node while its service runs, and verify it
          during a short stop. Drains do the same with ``--move-volumes`` or ``maintain_move_volumes``.
        - Operating systems - hosts can run Ubuntu, the Red Hat family and other 64-bit
          Linux systems, on amd64 and arm64. They get a portable runtime under ``/opt/warren``,
          which ``site.yml`` builds on any control node. Debian 12 and 13 keep their
          packages, unless you set ``warren_runtime`` to ``portable``. See ``docs/install/operating-systems.md``
          for what is tested.
        - Security check - ``warren security check`` and ``audit.yml`` find unsafe
          settings of hosts, managers, services and routes, and give the fix for each.
          A baseline lets CI fail only on new findings.
        - 'Service mesh - ``proxy: true`` gives calls between services mutual TLS,
          authorization, retries, timeouts, a circuit breaker and canary weights for
          each request. ``mtls: strict`` refuses plaintext, and ``warren service traffic``
          shows who calls whom, with rates, errors and latency. ``identity: true``
          gives a task only the SPIFFE certificate.'
        - Sidecars - ``sidecars`` adds up to 32 containers, including init containers,
          to each task. ``warren logs``, ``exec`` and ``cp`` select one with ``--container``.
        - Stateful services - with ``stateful``, each slot has one task at a time,
          stable DNS names and, with ``per_slot`` mounts, its own volume. ``slot_order``
          starts slots one after another, and ``placeholders`` expands names such
          as ``$(WARREN_SLOT)``.
        - 'Storage engines - with ``warren_store: etcd``, a cluster stores its state
          in an existing etcd 3.4 or later, or in one that Warren installs. ``move-store.yml``
          moves a running cluster between Raft and etcd, and ``warren store status``
          reports on either. Raft remains the default.'
        - Terraform - a provider for Terraform and OpenTofu manages services, secrets,
          configs, volumes, routes, admission policies and custom resources.
      minor_changes:
        - Ansible - the lookup ``warren.core.context_name`` selects a context in the
          same way as the included playbooks. ``warren_node`` has ``wait_drained``,
          and ``warren_agent_packages`` installs Python packages, such as volume drivers,
          in the agent's environment.
        - Bundles - a bundle includes the portable runtime and etcd by default, and
          can hold two architectures. To omit both, set ``warren_bundle_releases``
          to ``[bookworm, trixie]``. Each release has a portable bundle for amd64
          and one for arm64, with the sources of their programs.
        - Cloudflare - the role ``cloudflared`` runs a tunnel as a service, and manages
          its DNS records and WAF rules. It is tested only against a mock.
        - Compose - ``up --without-docker-socket`` leaves out services that only watch
          Docker, and runs dashboards and collectors without the socket. By default,
          ``up`` waits 5 minutes longer than Docker would take to report the slowest
          health check as unhealthy.
        - 'Compose - files can have ``network_mode: host`` and ``service:NAME``, ``pid:
          host``, ``ipc: host``, ``group_add``, ``volumes_from``, GPUs, port ranges,
          and read-only directories and files of up to 1 GiB. ``x-warren`` can make
          a service a job. On a cluster with ingress nodes, ports 80 and 443 become
          catch-all routes.'
        - Copying files - ``warren cp`` and ``warren_copy`` copy files and directories
          to and from tasks and volumes. The image needs neither ``tar`` nor a shell.
        - Declarations - keys that you deleted from a manifest but that are still
          set in the cluster are reported; ``prune_keys`` resets them, and ``forget_keys``
          keeps them. ``update_override`` chooses the strategy of a single rollout.
        - Documentation - new pages include a quick start, a tutorial, concepts, a
          comparison with other tools, a production checklist and an upgrade guide.
          ``examples/hardened-hello`` serves a hardened service from a host behind
          NAT.
        - Drain - a drain stops tasks that a local volume, a constraint or a host
          port ties to the node, unless an explicit ``min_healthy`` forbids it. ``warren
          node drain --dry-run`` lists them.
        - Exec - ``warren exec --user``, the ``user`` option of ``warren_exec`` and
          the REST API, and the connection variable ``ansible_warren_user`` run a
          command as another user.
        - GPUs - ``resources.reservations.gpus`` and ``devices`` reserve devices from
          the nodes' CDI specs. This is tested with stand-in devices, not with real
          GPUs.
        - Hosts - a node can run Docker, firewalld, ufw and NetworkManager, and an
          nft as old as 0.9.8. Preflight checks what a host can do instead of the
          name of its system. The limits of the kernel's neighbor and connection tracking
          tables are raised, and files get their default SELinux labels.
        - IPv6 - ``allow_from``, a route's ``allow`` and ``trusted_proxies`` accept
          IPv6 networks, and ``rate_limit`` counts an IPv6 client by its /64. A service
          whose ``allow_from`` lists no IPv6 network admits no IPv6 client.
        - Ingress - the cluster setting ``ingress`` (``warren_ingress_settings``)
          configures the PROXY protocol from load balancers, a health path, header
          limits, an access log and error pages.
        - Jobs - ``warren ls``, the dashboard and ``status.last_run`` show when the
          last run failed. ``warren ls`` shows a job without an active run as ``idle``,
          and ``warren job list`` includes jobs that have never run.
        - Logs - ``warren logs --follow`` continues across rollouts, scaling and node
          restarts, and lines include their task's revision. Each task's log directory
          has a ``metadata.json`` for log shippers.
        - Maintenance - ``upgrade-os.yml`` works with dnf, and lists the packages
          with ``--check --diff``. ``upgrade.yml -e warren_runtime_refresh=true``
          installs security updates into the portable runtime, whose age ``warren
          node ls`` and an alert report.
        - Mesh - new hosts send WireGuard keepalives only on paths through NAT; see
          ``warren_keepalive_peers``. With more than 50 nodes, ``warren mesh status``
          probes a sample of the links.
        - Monitoring - new metrics and alerts cover the new features, worker sessions,
          overloaded and unreachable managers, failed jobs and tasks that run out
          of memory. ``docs/monitor/metrics.md`` lists them.
        - Networking - ``warren_cluster_extra_task_networks`` enlarges the task network
          of a running cluster. ``warren cluster info``, ``site.yml`` and an alert
          warn when a network is 80% full.
        - Node conditions - each node reports the health of its mesh, load balancer,
          DNS server, ingress proxy, runtime and disk, in ``warren node ls``, ``warren_node_info``,
          the dashboard, events and metrics. ``wait_conditions`` of ``warren_node``
          waits until all are healthy.
        - Performance - workers receive only what has changed, and resume their sessions
          after a leader change. Managers use less memory, and keep serving calls
          during large deployments. Long lists are read in pages, and playbooks take
          less time for each host.
        - Playbooks - when a rollout fails or the wait times out, ``deploy-service.yml``
          ends with the reason and the last log lines. The task that applies the manifests
          reports ``changed``, and prints its whole result only with ``-v``.
        - Python API - some classes, functions and modules have new names. The names
          of 0.1.0 and 0.2.0 remain as aliases; see ``docs/reference/python-api.md``.
        - REST API - new endpoints list problems, jobs, stacks, the audit trail and
          the usage history, compare revisions, restart a service and open a terminal.
        - 'REST API - writes accept ``If-None-Match: *``, ``owner``, ``take_over``
          and ``foresee``, reads accept ``manifest=true``, and every object has an
          ``expected_version``. An unsupported use of ``If-None-Match`` in a write
          is an error.'
        - Restarts - the leader performs ``warren restart``, so it continues if you
          disconnect, and ``warren_service`` can restart a service. Dry runs of restarts,
          drains, job runs and rollout actions show a plan.
        - 'Routes - modules and the CLI wait until the ingress nodes have applied
          a changed route, and warn about its problems. Use ``wait: false`` or ``--detach``
          to skip the wait.'
        - 'Routes - new options ``forward_auth``, ``client_ca_secret``, ``allow_preflight``,
          ``default_certificate``, ``proxy_protocol``, ``task_ca_secret``, ``task_server_name``,
          ``max_body_size``, ``compression``, ``hsts``, ``path_match`` and ``error_pages``.
          Routes also support catch-all hosts, ``tls: passthrough`` and ``protocol:
          https``; see ``docs/networking/ingress-recipes.md``.'
        - Secrets - ``env`` in a secret's entry passes its value as an environment
          variable. The value is hidden in task status and events, even if the program
          prints it.
        - Services - ``depends_on`` makes the first start, each rollout and each job
          run wait for other services, with Compose's conditions.
        - 'Services - ``network_mode: host``, ``host_pid`` and ``host_ipc`` share
          the namespaces of nodes that allow it. A port can be a range, or be published
          on one ``address``.'
        - Services - new keys ``security.apparmor``, ``security.groups``, ``hostname_aliases``
          and a mount's ``file``. ``security.devices`` accepts a directory, a tmpfs
          can be mounted at ``/dev/shm``, and ``health.start_period`` can be up to
          ``3650d``.
        - Upgrades - a task that needs a newer agent is placed only on upgraded nodes,
          and names the feature while it is pending.
        - Usage - ``warren usage``, and ``usage`` of ``warren_service_info`` and ``warren_node_info``,
          return the last hour of resource usage and requests.
      release_summary: This release adds a quick start in three commands, image builds
        without a registry, stateful services, sidecars, autoscaling, a service mesh,
        federation, extension points, etcd as a storage engine, and hosts other than
        Debian. The dashboard covers the whole cluster. You can upgrade directly from
        0.1.0 or 0.2.0. Read the breaking changes and ``docs/operate/upgrading.md`` first,
        especially if you deploy Compose files.
      security_fixes:
        - CLI - control characters in tables, events, errors and progress lines are
          also escaped in files and pipes. ``logs``, ``exec`` and ``config cat`` still
          write to a pipe unchanged.
        - Event source - ``warren.core.events`` no longer lets a task's log line be
          evaluated as a Jinja template on the rulebook host. It inserts a space into
          the sequences that start a template.
        - Events - a change of ``env``, ``command``, ``args``, a label, a header or
          a check URL is reported without its values.
        - GitHub Action - the pull request comment no longer shows the values of ``env``
          and similar fields. It uses the new ``warren apply --dry-run --redact``.
        - Ingress - ``users_secret`` verifies bcrypt and SHA-crypt hashes, and rejects
          other hash types. Before, the hash itself was accepted as the password.
        - Ingress - a slash in the ``Host`` header (on Debian 12) or a path such as
          ``/admin;x`` no longer bypasses ``allow`` and ``users_secret``. A restricted
          route that cannot be served returns 503 instead of falling back to a shorter
          path.
        - Ingress - all ``X-Forwarded`` headers from a client that is not a trusted
          proxy are removed.
        - Inventory plugin - a node label that starts with a ``#jinja2:`` header is
          no longer evaluated as a template on the control node.
        - Managers - the join port accepts messages of at most 64 KiB. A size or duration
          of more than 100 characters is rejected, because parsing it could block
          a manager.
        - REST API - an unauthenticated client can no longer block a manager with
          large requests. Managers check credentials before they read a body, and
          enforce the size, connection and rate limits in ``docs/reference/rest.md``.
        - Registries - if a registry redirects to another server, that server's token
          service does not receive the registry's credentials.
    fragments:
      - 0.3.0.yml
    modules:
      - description: Manage an admission policy of a Warren cluster
        name: warren_admission_policy
        namespace: ''
      - description: Get information about the admission policies of a Warren cluster
        name: warren_admission_policy_info
        namespace: ''
      - description: Manage the DNS records and WAF rules of a Cloudflare tunnel
        name: warren_cloudflare
        namespace: ''
      - description: Manage a custom resource in a Warren cluster
        name: warren_custom_resource
        namespace: ''
      - description: Define a kind of custom resource in a Warren cluster
        name: warren_custom_resource_definition
        namespace: ''
      - description: Get information about custom resources in a Warren cluster
        name: warren_custom_resource_info
        namespace: ''
      - description: Report the status of a custom resource in a Warren cluster
        name: warren_custom_resource_status
        namespace: ''
      - description: Issue and renew the certificates of an etcd member
        name: warren_etcd_certificates
        namespace: ''
      - description: Enable authentication in etcd, remove members, and free space
        name: warren_etcd_cluster
        namespace: ''
      - description: Describe a host as a member and as a client of etcd
        name: warren_etcd_info
        namespace: ''
      - description: Start, join or restart the etcd member on a host
        name: warren_etcd_member
        namespace: ''
      - description: Install the programs of an etcd member from a bundle
        name: warren_etcd_programs
        namespace: ''
      - description: Grant or revoke a manager's access to etcd
        name: warren_etcd_user
        namespace: ''
      - description: Allow Warren's traffic in firewalld, ufw and Docker's forwarding
          rules
        name: warren_firewall
        namespace: ''
      - description: Rotate the CA that signs the identities of tasks
        name: warren_identity_ca
        namespace: ''
      - description: Get the identity CA and the identities of tasks
        name: warren_identity_info
        namespace: ''
      - description: Push an image to a Warren cluster, without a registry
        name: warren_image
        namespace: ''
      - description: Import a service from peered Warren clusters
        name: warren_import
        namespace: ''
      - description: Get information about imported services in a Warren cluster
        name: warren_import_info
        namespace: ''
      - description: Upgrade all packages of a host with apt or dnf
        name: warren_os_upgrade
        namespace: ''
      - description: Peer a Warren cluster with another cluster
        name: warren_peering
        namespace: ''
      - description: Get information about the peerings of a Warren cluster
        name: warren_peering_info
        namespace: ''
      - description: Rank and exclude nodes for the placement of tasks in a Warren
          cluster
        name: warren_ranking
        namespace: ''
      - description: Get information about the node rankings in a Warren cluster
        name: warren_ranking_info
        namespace: ''
      - description: Install the portable runtime from a bundle
        name: warren_runtime
        namespace: ''
      - description: Check a Warren cluster for unsafe settings
        name: warren_security_check
        namespace: ''
      - description: Read the security settings of a host
        name: warren_security_facts
        namespace: ''
      - description: Move a running Warren cluster to another storage engine
        name: warren_store
        namespace: ''
      - description: Measure the calls between the services of a Warren cluster
        name: warren_traffic_info
        namespace: ''
    plugins:
      filter:
        - description: Generate the configuration of a Cloudflare tunnel
          name: cloudflared_tunnel
          namespace: null
        - description: Plan the changes to the etcd that Warren installs
          name: etcd_plan
          namespace: null
        - description: Check that the networks of a cluster have room for new hosts
          name: room_for_hosts
          namespace: null
        - description: Validate the storage engine settings of an inventory
          name: store_problems
          namespace: null
      lookup:
        - description: Select the context that a playbook connects with
          name: context_name
          namespace: null
    release_date: '2026-12-30'
