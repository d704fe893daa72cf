"""Configures the sidecar proxy of each task: HAProxy, and the rules that redirect calls to it."""
