"""The replicated store: a log that the managers agree on, and the state built from it.

`log.py` defines the interface, `raft/` and `etcd/` implement it, and managers use `store.py`.
"""
