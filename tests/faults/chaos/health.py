"""Waits until a cluster has recovered from a fault."""

import time
from dataclasses import replace

from warren.client.client import Client
from warren.client.connection import Connection
from warren.model.errors import WarrenError
from warren.model.views import ClusterView

RECOVERY_TIMEOUT = 40.0
"""The seconds within which all managers must be reachable again after a fault."""


def wait_healthy(connection: Connection) -> ClusterView:
    """Waits until the cluster has a leader and all managers are reachable, and returns it."""
    end = time.monotonic() + RECOVERY_TIMEOUT
    missing = "no manager responds"
    while time.monotonic() < end:
        try:
            with Client(connection, timeout=5.0) as client:
                view = client.get_cluster()
            # On etcd, a killed manager counts as reachable until its lease expires.
            for endpoint in connection.endpoints:
                with Client(replace(connection, endpoints=(endpoint,)), timeout=5.0) as client:
                    client.get_cluster()
        except WarrenError as error:
            missing = str(error)
        else:
            absent = [m.node.spec.name for m in view.managers if not m.reachable]
            if view.leader and not absent and len(view.managers) == len(connection.endpoints):
                return view
            missing = f"{', '.join(absent)} not reachable"
        time.sleep(0.1)
    raise RuntimeError(f"the cluster has not recovered after {RECOVERY_TIMEOUT:g} s: {missing}")
