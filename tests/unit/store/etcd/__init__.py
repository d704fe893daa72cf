"""Tests of the etcd engine that need no etcd."""
