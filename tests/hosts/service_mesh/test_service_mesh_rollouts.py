"""Sends 500 requests a second between two services through rollouts, renewals and a new CA."""

import json
from collections import Counter
from contextlib import contextmanager

import pytest

from tests.bench import targets
from tests.harness.waiting import wait_until
from tests.hosts.support import identities, service_mesh
from tests.hosts.support.service_mesh import GRPC, HTTP, TCP, deploy, deployed, on_node
from tests.hosts.support.tasks import run_in_task

API, WEB = "turn-api", "turn-web"
STREAMS = (
    f"http://{API}:8080/ --rate 225 --connections 4",
    f"http://{API}:8080/ --rate 200 --connections 4 --method POST",
    f"http://{API}:8080/ --rate 25 --connections 2 --method POST --new",
    f"grpc://{API}:9090 --rate 50 --connections 2",
)
"""Most streams are never retried by a proxy, so retries cannot hide a lost request."""


def api(version=1, env=None, **keys):
    keys = {"replicas": 3, "ports": [HTTP, TCP, GRPC], "mtls": "permissive", **keys}
    env = {"GRPC": "1", "VERSION": str(version), **(env or {})}
    return service_mesh.a_callee(API, WEB, env=env, drain_delay="1s", **keys)


def web(version=1, **keys):
    files = [f"/tmp/started-{index}" for index in range(len(STREAMS))]
    loads = " ".join(
        f'python3 -m load {stream} --started {file} & all="$all $!";'
        for stream, file in zip(STREAMS, files, strict=True)
    )
    return service_mesh.a_caller(
        WEB,
        command=["sh", "-c", f"{loads} trap 'kill $all; wait; exit 0' TERM; wait"],
        env={"VERSION": str(version)},
        health={"exec": {"command": ["ls", *files]}, "start_period": "1m", "timeout": "20s"},
        stop_grace_period="30s",
        **keys,
    )


class Load:
    """Collects the reports that the caller's tasks log when they stop."""

    def __init__(self, client):
        self._client = client
        self.reports = {}

    def change(self, *services):
        deploy(self._client, *services)
        self.collect()

    def collect(self):
        for task in self._client.get_service(WEB).tasks:
            if task.status.state.terminal and task.id not in self.reports:
                lines = self._client.logs(task=task.id)
                self.reports[task.id] = [json.loads(each.line) for each in lines]

    @property
    def streams(self):
        return [report for reports in self.reports.values() for report in reports]


@contextmanager
def without_lost_requests(client, callee, caller):
    load = Load(client)
    with deployed(client, callee), deployed(client, caller):
        yield load
        load.change({"name": WEB, "image": caller["image"], "replicas": 0})
    sent, failed = (sum(each[key] for each in load.streams) for key in ("sent", "failed"))
    rate = sent * len(STREAMS) / sum(each["seconds"] for each in load.streams)
    targets.report(f"Requests lost of {sent}, at {rate:.0f} a second", failed, 0)
    assert [line for each in load.streams for line in each["first_failures"]] == []
    assert {len(reports) for reports in load.reports.values()} == {len(STREAMS)}
    assert all(each["sent"] for each in load.streams)


def callers_seen(load):
    return set(sum((Counter(each["callers"]) for each in load.streams), Counter()))


@pytest.mark.parametrize("first", ["caller", "callee", "both"])
def test_no_request_is_lost_when_proxies_are_turned_on_and_off(client, first):
    env = {"GRPC_CONNECTION_AGE_MS": "500"}

    def steps(*, proxy):
        callee, caller = api(env=env, proxy=proxy), web(proxy=proxy)
        orders = {"caller": [[caller], [callee]], "callee": [[callee], [caller]]}
        return orders.get(first, [[callee, caller]])

    with without_lost_requests(client, api(env=env, proxy=False), web(proxy=False)) as load:
        for services in steps(proxy=True):
            load.change(*services)
        proxied = service_mesh.call(client, f"{WEB}.1", f"http://{API}:8080/", count=30)
        for services in steps(proxy=False):
            load.change(*services)

    assert proxied["callers"] == {WEB: 30}
    assert "" in callers_seen(load)


def test_no_request_is_lost_in_rollouts_and_a_rollback_in_strict_mode(client):
    with without_lost_requests(client, api(), web()) as load:
        load.change(api(mtls="strict"))
        load.change(api(2, mtls="strict"))
        load.change(web(2))
        load.change(api(3, mtls="strict", traffic_policy={"timeout": "30s"}), web(3))
        client.roll_back_service(API)
        load.change(api(2, mtls="strict"))

    assert callers_seen(load) == {WEB}


def test_no_request_is_lost_in_a_hundred_renewals_and_a_new_ca(client):
    callee, caller = api(mtls="strict"), web(placement=on_node("w2"))
    tasks = callee["replicas"] + 1

    with identities.short_lifetime(client), without_lost_requests(client, callee, caller) as load:
        # The connection gets its second answer only if it is still open after all of that.
        script = "echo before; until [ -e /tmp/end ]; do sleep 0.2; done; echo after"
        run_in_task(client, WEB, f"( ({script}) | nc {API} 7000 ) > /tmp/answers 2>&1 &")
        identities.wait_renewals(100 // tasks, w2=f"{WEB}.1")
        identities.rotate_identity_ca()
        identities.wait_renewals(2, w2=f"{WEB}.1")
        run_in_task(client, WEB, "touch /tmp/end")
        wait_until(lambda: "after" in run_in_task(client, WEB, "cat /tmp/answers"), seconds=20)

    assert callers_seen(load) == {WEB}
    assert len(load.reports) == 1
