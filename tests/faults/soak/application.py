"""Declares the services of the soak test, and keeps changing them.

HTTPS ──▶ front (on every node) ──mutual TLS──▶ api (always in a rollout)
      └─▶ web (autoscaled)           etcd (stateful)           report (a scheduled job)
"""

import itertools
import secrets
from collections import Counter
from collections.abc import Callable
from contextlib import AbstractContextManager, suppress
from typing import Any

from warren.client import rollouts, volumes
from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model import manifest
from warren.model.errors import WaitFailed
from warren.model.jobs import RunState
from warren.model.rollouts import RolloutState
from warren.model.secrets import SecretSpec

from tests.faults.soak.cluster import ETCD_IMAGE, IMAGE, PATIENCE, SPARED, patiently
from tests.harness import certificate_files, etcd_service
from tests.hosts.support import floating_addresses

SITE = certificate_files.HOST
SERVICES = ("etcd", "api", "front", "web")
ANYWHERE = ("api", "front", "web", "report")
"""The services that can have a task on any host."""
STRATEGIES: dict[str, dict[str, Any]] = {
    "rolling": {},
    "canary": {"steps": [{"weight": 30, "duration": "10s"}]},
    "blue_green": {"grace_period": "10s"},
}
CHANGES = (*STRATEGIES, "secret", "crashing")
ACTIVITY = (
    *(f"{change} rollouts complete" for change in (*STRATEGIES, "secret")),
    *("crashing rollouts rolled_back", "certificate changes"),
    *("job runs succeeded", "scale-ups", "scale-downs"),
)
"""What a long run must have seen at least once."""


class Application:
    def __init__(
        self, client: Client, bad_rollout: Callable[[str], AbstractContextManager[None]]
    ) -> None:
        self.activity: Counter[str] = Counter()
        self.ca = certificate_files.a_pair("soak-ca")
        self._client, self._bad_rollout = client, bad_rollout
        self._versions = itertools.count(1)
        self._changes = itertools.cycle(CHANGES)
        self._replicas, self._succeeded = 1, set[int]()

    def deploy(self) -> None:
        self._change_certificate()
        self._store("password", secrets.token_bytes())
        for service in (_etcd(), _api(0, "rolling"), _front(), _web(), _report()):
            self._apply(service)

    def change(self) -> None:
        """Makes the next change to `api`, and waits for its rollout. Faults may make it fail."""
        change = next(self._changes)
        if change == "secret":
            self._change_certificate()
            self._store("password", secrets.token_bytes())
            state = self._wait_rollout()
        elif change == "crashing":
            with self._bad_rollout("api"):
                self._apply(_api(next(self._versions), "rolling") | {"command": ["false"]})
                state = self._wait_rollout()
        else:
            self._apply(_api(next(self._versions), change))
            state = self._wait_rollout()
        self.activity[f"{change} rollouts {state.value}"] += 1

    def unfinished_rollout(self) -> list[str]:
        """Rolls out one more version, which must succeed now that the faults have ended."""
        self._apply(_api(next(self._versions), "rolling"))
        state = self._wait_rollout()
        return [] if state is RolloutState.COMPLETE else [f"the last rollout is {state.value}"]

    def observe(self, client: Client) -> None:
        """Counts the job's runs and the autoscaler's decisions."""
        replicas = client.get_service("web").service.spec.replicas
        if replicas != self._replicas:
            self.activity["scale-ups" if replicas > self._replicas else "scale-downs"] += 1
        self._replicas = replicas
        runs = (view.run for view in client.list_runs("report"))
        self._succeeded |= {run.number for run in runs if run.state is RunState.SUCCEEDED}
        self.activity["job runs succeeded"] = len(self._succeeded)

    def _wait_rollout(self) -> RolloutState:
        with suppress(WaitFailed):
            patiently(lambda: list(rollouts.watch(self._client, "api", timeout=PATIENCE)))
        return patiently(lambda: self._client.get_rollout("api")).rollout.state

    def _change_certificate(self) -> None:
        serial = f"-set_serial {next(self._versions)}"
        leaf = certificate_files.a_leaf(issuer=self.ca, options=serial)
        self._store("site", certificate_files.a_bundle(leaf, self.ca))
        self.activity["certificate changes"] += 1

    def _store(self, name: str, value: bytes) -> None:
        patiently(lambda: self._client.apply_secret(SecretSpec(name=name), (), value))

    def _apply(self, service: dict[str, Any]) -> None:
        patiently(lambda: self._client.apply_service(*manifest.parse_service(service)))


def use_every_host(client: Client) -> None:
    """Runs a task on every host and removes it. Only then does a worker keep a sandbox reserve."""
    service = _server("first", mode="global")
    patiently(lambda: client.apply_service(*manifest.parse_service(service)))
    wait_service(client, "first", timeout=PATIENCE)
    remove_all(client)


def remove_all(client: Client) -> None:
    """Removes all services and volumes of the cluster, and waits until they are gone."""
    names = [view.service.spec.name for view in client.list_services(summary=True)]
    for name in names:
        client.delete_service(name)
    for name in names:
        wait_service_gone(client, name, timeout=PATIENCE)
    for view in client.list_volumes():
        volumes.remove(client, view.volume.spec.name, timeout=PATIENCE)


def _server(name: str, **keys: Any) -> dict[str, Any]:
    health = {"interval": "3s", "timeout": "20s", "start_period": "5m"}
    return {
        "name": name,
        "image": IMAGE,
        "command": ["python3", "-m", "server"],
        "ports": [{"name": "http", "target": 8080, "protocol": "http"}],
        "health": {"http": {"path": "/healthz"}, **health},
        **keys,
    }


def _front() -> dict[str, Any]:
    """No fault kills these tasks alone, so that the spared hosts' proxies run throughout."""
    routes = [
        {"host": SITE, "path": "/call", "tls_secret": "site"},
        {"host": floating_addresses.HOST_NAME, "tls": "off"},
    ]
    mesh = {"proxy": True, "allow_from": ["front"]}
    return _server("front", mode="global", routes=routes, env={"LONG_LIVED": "1"}, **mesh)


def _api(version: int, strategy: str) -> dict[str, Any]:
    defaults = {"steps": [], "grace_period": "0s", "monitor": "5s"}
    return _server(
        "api",
        replicas=3,
        proxy=True,
        mtls="strict",
        allow_from=["front"],
        env={"VERSION": str(version)},
        secrets=[{"name": "password"}],
        update={"strategy": strategy} | defaults | STRATEGIES[strategy],
    )


def _web() -> dict[str, Any]:
    """Never reaches its maximum, which would be a problem that no fault explains."""
    autoscale = {"max": 10, "requests_per_second": 3, "scale_down_window": "30s"}
    return _server("web", routes=[{"host": SITE, "tls_secret": "site"}], autoscale=autoscale)


def _report() -> dict[str, Any]:
    """Never skips a run, which would stay a problem for a day."""
    job = {"schedule": "* * * * *", "concurrency": "allow", "history": 5}
    return {"name": "report", "image": IMAGE, "mode": "job", "command": ["date"], "job": job}


def _etcd() -> dict[str, Any]:
    """Places the members on the hosts that lose power, with timeouts for an emulated CPU."""
    timeouts = {"ETCD_HEARTBEAT_INTERVAL": "500", "ETCD_ELECTION_TIMEOUT": "5000"}
    service = etcd_service.manifest(ETCD_IMAGE, **timeouts)
    service["placement"]["constraints"] = [f"node.name != {host}" for host in SPARED]
    service["health"] |= {"interval": "5s", "timeout": "20s"}
    return service
