"""Tests of the sidecar proxy's driver against HAProxy."""
