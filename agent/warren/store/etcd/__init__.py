"""The etcd engine of the replicated log. docs/design/etcd.md explains how it works."""
