"""Runs examples/hardened-hello on local hosts: `make example`, its benchmark and its tests."""
