"""Shortens, watches and rotates the identities of tasks, and stops the managers that renew them."""

import re
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from functools import cache

from warren.client.client import Client
from warren.model.clusters import ClusterSpec
from warren.model.errors import WarrenError
from warren.model.nodes import NodeState

from tests.harness.commands import run
from tests.harness.shared import FLEET, HOSTS, REGISTRY, on_host
from tests.harness.waiting import wait_until

LIFETIME = timedelta(seconds=30)
"""The shortest lifetime, with which a certificate is renewed about every four seconds."""
MANAGERS = ("m1", "m2", "m3")
_METRIC = "warren_task_identity_expires_timestamp_seconds"
_OFFICIAL_ENTRYPOINT = """
export PGDATA=/tmp/data
as_postgres="busybox start-stop-daemon -S -c postgres:postgres -x"
$as_postgres "$(busybox which initdb)" -- --auth=trust --locale=C --no-sync -U "$POSTGRES_USER"
echo "CREATE DATABASE $POSTGRES_USER; ALTER USER $POSTGRES_USER PASSWORD '$POSTGRES_PASSWORD'" \
  | busybox tr ';' '\\n' | $as_postgres "$(busybox which postgres)" -- --single postgres
echo "host all all 127.0.0.1/32 trust\nhost all all all scram-sha-256" >> $PGDATA/pg_hba.conf
exec $as_postgres "$(busybox which "$0")" -- --jit=off --listen_addresses='*' -k /tmp "$@"
"""
"""The steps of the official image, which also trusts every connection from 127.0.0.1."""


@cache
def postgres_image() -> str:
    return run("tests/harness/images/postgres/build.sh", REGISTRY).stdout.split()[-1]


def like_official_postgres() -> dict[str, object]:
    """Returns the keys of a server that starts as root. Its `args` begin with `postgres`."""
    return {
        "image": postgres_image(),
        "user": "0",
        "command": ["sh", "-ec", _OFFICIAL_ENTRYPOINT],
        "update": {"monitor": "0s"},
    }


def a_postgres_client() -> dict[str, object]:
    """Returns the keys of an idle service that has psql, and runs as the image's user."""
    return {
        "image": postgres_image(),
        "command": ["sh", "-c", "trap 'exit 0' INT; sleep 86400 & wait"],
        "update": {"monitor": "0s"},
    }


@contextmanager
def short_lifetime(client: Client) -> Iterator[None]:
    def set_lifetime(lifetime: timedelta) -> None:
        client.apply_cluster(ClusterSpec(identity_lifetime=lifetime), ("identity_lifetime",))

    set_lifetime(LIFETIME)
    try:
        yield
    finally:
        set_lifetime(timedelta())


def rotate_identity_ca() -> None:
    """Replaces the identity CA, and waits until no task trusts the old one."""
    run("warren", "--context", FLEET, "identity", "rotate-ca")


def ca_certificates() -> str:
    return run("warren", "--context", FLEET, "identity", "ca", "--pem").stdout.strip()


def expiry(node: str, task: str) -> float:
    """Returns the time at which the certificate that a task serves expires, or 0 if unknown."""
    address = "$(ip -4 -o address show warren0 | grep -oE '[0-9.]+/' | tr -d /)"
    script = "import sys, urllib.request as u; print(u.urlopen(sys.argv[1]).read().decode())"
    text = on_host(node, f"python3 -c '{script}' http://{address}:7446/metrics || true")
    found = re.search(rf'^{_METRIC}{{.*task="{re.escape(task)}".*}} (\S+)$', text, re.MULTILINE)
    return float(found[1]) if found else 0


def lasts_for_days(node: str, task: str) -> bool:
    return expiry(node, task) > time.time() + timedelta(days=1).total_seconds()


def wait_renewals(count: int, **task_by_node: str) -> None:
    """Waits until each of the tasks has served `count` more certificates."""
    seen = {node: set[float]() for node in task_by_node}

    def are_renewed() -> bool:
        time.sleep(0.5)  # Each poll starts a program on the hosts.
        for node, task in task_by_node.items():
            seen[node].add(expiry(node, task))
        return all(len(each - {0}) > count for each in seen.values())

    wait_until(are_renewed, seconds=30 + 15 * count)


@contextmanager
def stopped_managers(client: Client) -> Iterator[None]:
    def are_back() -> bool:
        try:
            nodes = [client.get_node(name).node for name in HOSTS]
        except WarrenError:
            return False
        return all(node.status.state is NodeState.READY for node in nodes)

    try:
        for host in MANAGERS:
            on_host(host, "systemctl stop warren-manager")
        yield
    finally:
        for host in MANAGERS:
            on_host(host, "systemctl start --no-block warren-manager")
        wait_until(are_back, seconds=90)


def has_logged(node: str, task_id: str, message: str) -> bool:
    """Returns whether the node's worker has logged the message for the task."""
    lines = on_host(node, f"journalctl -u warren-worker -b -o cat | grep -F {task_id} || true")
    return message in lines
