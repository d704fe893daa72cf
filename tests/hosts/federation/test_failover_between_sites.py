"""Tests that east's callers fail over to west, and measures how long that takes.

Both clusters run the service `fo-web`, whose responses name their cluster as the version.
"""

import json
import shlex
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress

import pytest
from warren.model import manifest
from warren.model.errors import NotFound
from warren.model.links import PeeringRole, address_in

from tests.bench import targets
from tests.harness.waiting import wait_until
from tests.harness.web import fetch
from tests.hosts.support import service_mesh
from tests.hosts.support.containers import containers_of
from tests.hosts.support.service_mesh import TIMEOUT, deploy, on_node
from tests.hosts.support.sites import PATIENCE_SECONDS

WEB, SHOP, BLOG, MESHED, REMOTE = "fo-web", "fo-shop", "fo-blog", "fo-meshed", "fo-remote"
PUBLISHED = 18950
URL = f"http://{WEB}:8080/"
_ASK = """
import json, os, socket, sys, time
def ask(address, port, timeout):
    try:
        with socket.create_connection((address, port), timeout) as connection:
            connection.settimeout(10)
            connection.sendall(b"GET / HTTP/1.1\\r\\nConnection: close\\r\\n\\r\\n")
            head, _, body = connection.makefile("rb").read().partition(b"\\r\\n\\r\\n")
            return json.loads(body)["version"] if b" 200 " in head else "unavailable"
    except TimeoutError:
        return "silence"
    except (OSError, ValueError):
        return "refused"
"""
_ONCE = _ASK + "print(ask(sys.argv[1], int(sys.argv[2]), 3))"
_OUTAGE = f"""{_ASK}
vip, last, end = socket.gethostbyname("{WEB}"), None, time.monotonic() + {PATIENCE_SECONDS}
while time.monotonic() < end and (answer := ask(vip, 8080, 0.1)) != "west":
    if answer == "east":
        last = time.monotonic()
        open("/tmp/probing", "w").close()
    time.sleep(0.005)
os.remove("/tmp/probing")
print(json.dumps([answer, time.monotonic() - last]))
"""
"""Prints the time from east's last response to west's first one.

The short timeout keeps a SYN that is dropped while the rules change from delaying the next request.
"""


def web(site, **keys):
    other = "east" if site.name == "west" else "west"
    return service_mesh.a_callee(
        WEB,
        SHOP,
        MESHED,
        f"{site.gateway}/32",
        image=site.application,
        env={"VERSION": site.name, **keys.pop("env", {})},
        ports=[{**service_mesh.HTTP, "published": PUBLISHED}],
        export_to=[other],
        **{"replicas": 1, "proxy": False, **keys},
    )


def east_web(sites, **keys):
    restart = {"delay": "5s", "backoff": 1}
    return web(sites.east, **{"placement": on_node("w1"), "restart": restart, **keys})


def caller(site, name, **keys):
    return service_mesh.a_caller(name, image=site.application, **{"proxy": False, **keys})


def put_import(client, name, peer, **keys):
    client.apply_import(*manifest.parse_import({"name": name, "from": [peer], "share": 0, **keys}))


def run(client, task, *command):
    done = client.execute(task, command, timeout=TIMEOUT)
    assert done.exit_code == 0, done.stderr.decode()
    return done.stdout.decode().strip()


def ask(client, task, address=WEB, port=8080):
    """Returns the cluster that responds to a task's request, `refused` or `silence`."""
    return run(client, task, "python3", "-c", _ONCE, address, str(port))


def published_version(site, node):
    """Returns the cluster that responds to an external client of the node."""
    return json.loads(fetch(f"http://{site.address(node)}:{PUBLISHED}/", timeout=30))["version"]


def wait_answer(client, task, expected, address=WEB):
    return wait_until(lambda: ask(client, task, address) == expected, seconds=PATIENCE_SECONDS)


def wait_file(client, task, path):
    def exists():
        return client.execute(task, ("ls", path), timeout=TIMEOUT).exit_code == 0

    wait_until(exists, seconds=PATIENCE_SECONDS)


def wait_served(client, name, peer):
    wait_until(lambda: client.get_import(name).peering == peer, seconds=PATIENCE_SECONDS)


def wait_stopped(client, name):
    def has_stopped():
        return all(each.status.state.terminal for each in client.get_service(name).tasks)

    wait_until(has_stopped, seconds=PATIENCE_SECONDS)


@contextmanager
def load(client, task, url=URL, *, new=True):
    """Sends 200 requests a second. The dictionary has the report after the block."""
    options = f"--rate 200 --connections 8 --count 100000 --started /tmp/started{' --new' * new}"
    script = f"echo $$ > /tmp/load; exec python3 -m load {url} {options}"
    report = {}
    with ThreadPoolExecutor() as pool:
        output = pool.submit(run, client, task, "sh", "-c", script)
        try:
            wait_file(client, task, "/tmp/started")
            yield report
        finally:
            run(client, task, "sh", "-c", "rm /tmp/started; kill $(cat /tmp/load)")
        report.update(json.loads(output.result()))


@pytest.fixture(scope="module")
def west(peered):
    with (
        peered.west.client() as client,
        service_mesh.deployed(client, web(peered.west, replicas=2)),
    ):
        yield client


@pytest.fixture(scope="module")
def east(peered, west):
    site = peered.east
    services = (
        caller(site, SHOP, replicas=2, placement={"max_per_node": 1}),
        caller(site, BLOG, replicas=2, placement={"max_per_node": 1}),
        caller(site, MESHED, proxy=True, placement=on_node("m1")),
        east_web(peered),
    )
    with site.client() as client, service_mesh.deployed(client, *services):
        try:
            put_import(client, WEB, "west")
            put_import(client, REMOTE, "west", service=WEB, allow_from=[SHOP])
            wait_served(client, WEB, "west")
            yield client
        finally:
            for name in WEB, REMOTE:
                with suppress(NotFound):
                    client.delete_import(name)


@pytest.fixture(scope="module")
def tasks(east):
    """The callers' tasks by service and node. w1 is the border node, and runs east's `fo-web`."""
    views = (east.get_service(name) for name in (SHOP, BLOG))
    return {
        (task.service, node): f"{task.service}.{task.slot}"
        for view in views
        for task, node in zip(view.tasks, view.node_names, strict=True)
    }


def test_callers_fail_over_when_the_last_local_task_is_killed(peered, east, tasks):
    (task,) = service_mesh.ready_tasks(east, WEB)
    (container,) = containers_of(lambda _, node, line: peered.east.ssh(node, line), task, "w1")
    callers = {"the task's node": tasks[SHOP, "w1"], "another node": tasks[SHOP, "m1"]}

    with ThreadPoolExecutor() as pool:
        probes = [
            pool.submit(run, east, each, "python3", "-c", _OUTAGE) for each in callers.values()
        ]
        for each in callers.values():
            wait_file(east, each, "/tmp/probing")
        peered.east.ssh("w1", f"ctr -n k8s.io tasks kill -s SIGKILL {container}")

    for where, probe in zip(callers, probes, strict=True):
        answer, seconds = json.loads(probe.result())
        assert answer == "west"
        targets.report(
            f"last local task killed to the peer's first answer, {where}", seconds, 1, "s"
        )
    wait_answer(east, tasks[SHOP, "m1"], "east")


def test_scaling_to_zero_and_back_loses_no_request(peered, east, tasks):
    with load(east, tasks[SHOP, "m1"]) as report:
        deploy(east, east_web(peered, replicas=0))
        wait_answer(east, tasks[SHOP, "w1"], "west")
        wait_stopped(east, WEB)
        published = [published_version(peered.east, node) for node in ("m1", "w1")]
        deploy(east, east_web(peered))

    targets.report(f"requests lost of {report['sent']}, scaled to 0 and back", report["failed"], 0)
    assert report["first_failures"] == []
    assert set(report["versions"]) == {"east", "west"}
    assert published == ["west"] * 2
    assert ask(east, tasks[SHOP, "m1"]) == "east"


def test_a_rollout_in_the_exporter_is_invisible_to_the_importer(peered, west, east, tasks):
    with load(east, tasks[SHOP, "m1"], f"http://{REMOTE}:8080/") as report:
        before = east.get_cluster().index
        deploy(west, web(peered.west, replicas=2, env={"ROUND": "2"}))
        entries = east.get_cluster().index - before

    targets.report(
        f"requests lost of {report['sent']} in the exporter's rollout", report["failed"], 0
    )
    targets.report("entries in the importer's log in the exporter's rollout", entries, 0)
    assert (report["first_failures"], entries) == ([], 0)
    assert set(report["versions"]) == {"west"}


def test_the_peer_gets_its_share(east, tasks):
    def percent():
        report = service_mesh.call(east, tasks[SHOP, "m1"], URL, "--new", count=600)
        return report["versions"].get("west", 0) / 6

    put_import(east, WEB, "west", share=30)
    try:
        wait_answer(east, tasks[SHOP, "m1"], "west")
        # Ten points are more than five standard deviations.
        assert 20 < percent() < 40
    finally:
        put_import(east, WEB, "west")
    wait_until(lambda: percent() == 0, seconds=PATIENCE_SECONDS)


def test_only_named_tasks_reach_an_import_and_only_by_its_virtual_ip(east, tasks):
    (peering,) = (each for each in east.list_peerings() if each.spec.name == "west")
    number = peering.catalog.service(WEB).number
    link = address_in(peering.links[0].block, PeeringRole.ACCEPTOR, number)
    calls = [(*key, address) for key in tasks for address in (REMOTE, link)]

    with ThreadPoolExecutor(len(calls)) as pool:
        answers = pool.map(lambda call: ask(east, tasks[call[:2]], call[2]), calls)

    assert dict(zip(calls, answers, strict=True)) == {
        **dict.fromkeys(calls, "silence"),
        (SHOP, "m1", REMOTE): "west",
        (SHOP, "w1", REMOTE): "west",
    }


def test_a_caller_with_a_proxy_fails_over_and_honors_the_share(peered, east):
    task = f"{MESHED}.1"

    def versions():
        return service_mesh.call(east, task, URL, count=100)["versions"]

    deploy(east, east_web(peered, proxy=True))
    assert service_mesh.call(east, task, URL)["callers"] == {MESHED: 1}
    assert ask(east, task, REMOTE) == "silence"

    put_import(east, WEB, "west", share=25)
    wait_until(lambda: versions() == {"east": 75, "west": 25}, seconds=PATIENCE_SECONDS)
    (pair,) = east.measure_traffic([MESHED]).pairs
    assert pair.security.value == "partial"
    put_import(east, WEB, "west")

    with load(east, task, new=False) as report:
        deploy(east, east_web(peered, proxy=True, replicas=0))
        wait_stopped(east, WEB)
        wait_answer(east, task, "west")
        deploy(east, east_web(peered, proxy=True))
        wait_answer(east, task, "east")
    assert report["first_failures"] == []
    assert set(report["versions"]) == {"east", "west"}


def test_a_cluster_deploys_as_usual_while_its_peer_is_cut_off(peered, east, tasks):
    def deployment_seconds(number):
        began = time.monotonic()
        deploy(east, east_web(peered, env={"ROUND": str(number)}))
        return time.monotonic() - began

    deployment_seconds(1)
    with load(east, tasks[SHOP, "m1"]) as report:
        usual = deployment_seconds(2)
        peered.router.disconnect()
        try:
            began = time.monotonic()
            wait_served(east, REMOTE, "")
            noticed = time.monotonic() - began
            wait_answer(east, tasks[SHOP, "m1"], "refused", REMOTE)
            cut_off = deployment_seconds(3)
        finally:
            peered.router.reconnect()

    targets.report("peer cut off to its import being refused", noticed, 5, "s")
    targets.report("local rollout with the peer reachable", usual, None, "s")
    targets.report("local rollout with the peer cut off", cut_off, None, "s")
    assert report["first_failures"] == []
    wait_answer(east, tasks[SHOP, "m1"], "west", REMOTE)
    wait_until(peered.are_linked, seconds=PATIENCE_SECONDS)


def test_clusters_that_fail_over_to_each_other_refuse_at_once_without_tasks(
    peered, west, east, tasks
):
    from_west = shlex.join(("python3", "-c", _ONCE, peered.west.address("m1"), str(PUBLISHED)))
    put_import(west, WEB, "east")
    try:
        wait_served(west, WEB, "east")
        deploy(west, web(peered.west, replicas=0))
        assert peered.west.ssh("m1", from_west) == "east"

        with load(east, tasks[SHOP, "m1"]) as report:
            deploy(east, east_web(peered, replicas=0))
            wait_served(west, WEB, "")

        assert "TimeoutError" not in report["outcomes"]
        assert [ask(east, tasks[SHOP, node]) for node in ("m1", "w1")] == ["refused"] * 2
        assert peered.west.ssh("m1", from_west) == "refused"
    finally:
        west.delete_import(WEB)
