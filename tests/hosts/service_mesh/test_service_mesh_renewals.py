"""Tests proxies with short certificates: renewals, new CAs, and expiry without managers.

One service on Debian 13 and one on Debian 12 call each other, because their HAProxies differ.
"""

import json
import time
from contextlib import contextmanager

import pytest
from warren.client.client import connect

from tests.harness.shared import FLEET, on_host
from tests.harness.waiting import wait_until
from tests.hosts.support import identities
from tests.hosts.support.proxy_processes import proxy_pids
from tests.hosts.support.service_mesh import a_callee, call, deployed, on_node, ready_tasks
from tests.hosts.support.tasks import run_in_task, wait_connected

SERVICES = {"w1": "renewed-on-13", "w2": "renewed-on-12"}
TASKS = {node: f"{name}.1" for node, name in SERVICES.items()}
PEER = dict(zip(SERVICES.values(), reversed(SERVICES.values()), strict=True))


@pytest.fixture(scope="module", autouse=True)
def services():
    specs = [a_callee(name, PEER[name], placement=on_node(node)) for node, name in SERVICES.items()]
    with (
        connect(context=FLEET) as client,
        identities.short_lifetime(client),
        deployed(client, *specs),
    ):
        yield


@contextmanager
def handshakes(client):
    """Opens a new TCP connection in each direction twice a second, each with a TLS handshake.

    Yields a list, which afterward has the time of each connection and whether it was answered.
    """
    for name, peer in PEER.items():
        attempt = f"echo $(echo | nc -w 5 {peer} 7000 | grep -c {peer}) $(date +%s)"
        loop = f"while [ ! -e /tmp/end ]; do {attempt}; sleep 0.5; done"
        run_in_task(client, name, f"rm -f /tmp/end; ({loop}) > /tmp/handshakes 2> /dev/null &")
    results = []
    yield results
    for name in PEER:
        lines = run_in_task(client, name, "touch /tmp/end; cat /tmp/handshakes").splitlines()
        results += [(int(at), found == "1") for found, at in map(str.split, lines)]


@contextmanager
def no_failed_request(client):
    """Sends HTTP requests in both directions on kept connections."""
    for name, peer in PEER.items():
        load = f"python3 -m load http://{peer}:8080/ --rate 20"
        run_in_task(client, name, f"{load} > /tmp/report 2>&1 & echo $! > /tmp/pid")
    yield
    for name in PEER:
        stop = "kill $(cat /tmp/pid); while [ ! -s /tmp/report ]; do sleep 0.1; done"
        report = json.loads(run_in_task(client, name, f"{stop}; cat /tmp/report"))
        assert (report["first_failures"], report["callers"]) == ([], {name: report["sent"]})


def pids(client):
    tasks = {node: ready_tasks(client, name)[0] for node, name in SERVICES.items()}
    return {node: set(proxy_pids(node, task)) for node, task in tasks.items()}


def crashes(node, task):
    """Returns the lines in which the proxy's master reports a worker that did not exit with 0."""
    pattern = "exited with code [1-9]|Segmentation|FATAL"
    lines = on_host(node, f"grep -rhE '{pattern}' /var/log/warren/tasks/{task.id} || true")
    # After a reload, HAProxy 2.6 can crash in its cleanup, when its last connection has closed.
    return [each for each in lines.splitlines() if node != "w2" or "Former worker" not in each]


def test_no_process_dies_through_twenty_renewals_and_two_new_cas(client):
    tasks = {node: ready_tasks(client, name) for node, name in SERVICES.items()}
    first = pids(client)

    with handshakes(client) as connections, no_failed_request(client):
        for _ in range(2):
            before = pids(client)
            identities.wait_renewals(10, **TASKS)
            assert all(now <= before[node] for node, now in pids(client).items()), "it was reloaded"
            identities.rotate_identity_ca()

    assert {is_answered for _, is_answered in connections} == {True}
    assert all(now & first[node] for node, now in pids(client).items()), "a master was replaced"
    assert {node: ready_tasks(client, name) for node, name in SERVICES.items()} == tasks
    assert [crashes(node, task) for node, (task,) in tasks.items()] == [[], []]


def test_without_managers_calls_go_on_until_expiry_and_resume_when_they_are_back(client):
    tasks = {node: ready_tasks(client, name)[0] for node, name in SERVICES.items()}
    before = pids(client)

    def have_expired():
        message = "not ready: its identity certificate expired"
        return all(identities.has_logged(node, task.id, message) for node, task in tasks.items())

    with handshakes(client) as connections:
        with identities.stopped_managers(client):
            stopped_at = time.time()
            wait_until(have_expired, seconds=60)
            first, last = sorted(identities.expiry(node, task) for node, task in TASKS.items())
            wait_until(lambda: time.time() > last + 8, seconds=30)
            restarted_at = time.time()
        for node, name in SERVICES.items():
            wait_connected(client, name)
            wait_until(lambda node=node: identities.expiry(node, TASKS[node]) > last, seconds=30)

    assert {ok for at, ok in connections if stopped_at < at < first - 1} == {True}
    assert {ok for at, ok in connections if last + 1 < at < restarted_at - 1} == {False}
    for name, peer in PEER.items():
        url = f"http://{peer}:8080/"
        wait_until(lambda n=name, u=url: call(client, f"{n}.1", u)["callers"] == {n: 1}, seconds=30)
    wait_until(lambda: all(ready_tasks(client, name) for name in PEER), seconds=30)
    assert all(now and now <= before[node] for node, now in pids(client).items())
    assert {node: ready_tasks(client, name)[0].id for node, name in SERVICES.items()} == {
        node: task.id for node, task in tasks.items()
    }
