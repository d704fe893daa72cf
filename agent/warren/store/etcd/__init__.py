"""The etcd engine of the replicated log. docs/internals/design/etcd.md explains how it works."""
