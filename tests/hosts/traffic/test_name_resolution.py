"""Tests name resolution under load while each host's DNS server is killed or hangs."""

import time
from collections.abc import Callable, Mapping
from datetime import timedelta

from warren.client.client import Client
from warren.model.views import ServiceView

from tests.hosts.support.web_load import WEB, Loaded, all_nodes, image, loaded, web

Fleet = Callable[..., str]
KILL_AND_FIND = f"""\
process=$(systemctl show --property MainPID --value warren-dns)
systemctl kill -s KILL warren-dns; began=$(date +%s%N)
while [ -e /proc/$process ]; do sleep 0.005; done
timeout 30 sh -c 'until getent hosts {WEB}.warren.internal; do sleep 0.02; done' || exit 1
echo $(( ($(date +%s%N) - began) / 1000000 ))"""
"""A script that kills the DNS server, then prints the resolved address and the elapsed
milliseconds.

It queries only after the process has exited, because a lost query waits for the resolver's 5 s
timeout.
"""


def test_no_request_is_lost_and_dns_recovers_when_a_dns_server_is_killed(
    loaded: Loaded, fleet: Fleet, web: ServiceView, addresses: Mapping[str, str]
) -> None:
    with loaded() as report:
        took = {name: kill_and_find(fleet, name, web.service.vip) for name in addresses}

    print(f"\n  names found again after {took} s")
    assert report.failures == [], report


def test_tasks_resolve_names_while_their_nodes_dns_server_hangs(
    fleet: Fleet, client: Client, web: ServiceView
) -> None:
    task = next(task for task in web.tasks if task.wanted)
    node = web.node_names[web.tasks.index(task)]
    asked = ("/busybox", "wget", "-q", "-O", "-", f"http://{WEB}:8080/")
    fleet("ssh", node, "systemctl kill -s STOP warren-dns")
    try:
        began = time.monotonic()
        done = client.execute(task.id, asked, timeout=timedelta(seconds=10))
        took = time.monotonic() - began
    finally:
        fleet("ssh", node, "systemctl kill -s CONT warren-dns")

    print(f"\n  {task.name} found {WEB} in {took:.2f} s without the name server of its node")
    assert (done.exit_code, done.stdout.decode().startswith(f"{WEB}.")) == (0, True), done


def kill_and_find(fleet: Fleet, node: str, vip: str) -> float:
    found, milliseconds = fleet("ssh", node, KILL_AND_FIND).splitlines()
    assert found.split()[0] == vip
    return int(milliseconds) / 1000
