"""The replicated store: a log that the managers agree on, and the state built from it.

`log.py` defines the interface, and managers use `store.py`.

- `raft`: the default engine
- `etcd`: the engine that keeps the log in etcd
"""
