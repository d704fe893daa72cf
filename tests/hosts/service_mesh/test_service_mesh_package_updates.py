"""Tests that proxies survive an update of Debian's HAProxy, and use it from their next reload."""

from collections.abc import Callable

import pytest
from warren.client.client import Client

from tests.harness.waiting import wait_until
from tests.hosts.support import service_mesh
from tests.hosts.support.proxy_processes import proxy_pids

REINSTALL = "dpkg --install /opt/warren/bundle/debs/*/haproxy_*.deb"


@pytest.mark.parametrize("node", ["w1", "w2"])
def test_a_proxy_runs_the_updated_program_after_a_reload(
    client: Client, fleet: Callable[..., str], node: str
) -> None:
    callee = service_mesh.a_callee("update-api", "update-web")
    caller = service_mesh.a_caller("update-web", placement=service_mesh.on_node(node))

    def callers() -> dict[str, int]:
        return service_mesh.call(client, "update-web.1", "http://update-api:8080/")["callers"]

    with service_mesh.deployed(client, callee, caller):
        (task,) = service_mesh.ready_tasks(client, "update-web")
        look = "for pid in " + " ".join(map(str, proxy_pids(node, task)))
        look += "; do readlink /proc/$pid/exe; done; true"

        fleet("ssh", node, REINSTALL)
        assert "(deleted)" in fleet("ssh", node, look)
        assert callers() == {"update-web": 1}
        service_mesh.deploy(client, callee | {"traffic_policy": {"timeout": "9s"}})

        # Of the original processes, only the master remains.
        wait_until(lambda: fleet("ssh", node, look).strip() == "/usr/sbin/haproxy", seconds=60)
        assert callers() == {"update-web": 1}
    assert fleet("ssh", node, "systemctl show -P ActiveState haproxy").strip() == "inactive"
