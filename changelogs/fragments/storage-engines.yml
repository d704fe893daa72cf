---
major_changes:
  - >-
    A cluster can store its state in etcd 3.4 or later. Set ``warren_store`` to ``etcd``, with either
    ``warren_etcd_endpoints`` or a group ``warren_etcd`` on which Warren installs etcd. Any number of managers then works,
    and one survivor is enough. Embedded Raft remains the default. See "Storage engines" in the documentation.
  - >-
    ``move-store.yml``, the module ``warren_store`` and ``warren store move`` move a running cluster between Raft and etcd
    in either direction, without restarting a task or a daemon.
minor_changes:
  - >-
    ``warren store status``, ``warren cluster info``, the REST API, metrics and alerts report the storage engine, and the
    size, quota and alarms of etcd.
  - The manager's journal omits gRPC's own lines, such as those for every failed TLS handshake.
bugfixes:
  - A change larger than 1 MiB no longer stops the leader of a cluster with several managers.
