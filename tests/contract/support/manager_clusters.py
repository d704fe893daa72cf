"""Forms a cluster of three manager processes on either storage engine, and queries it."""

import secrets
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from warren.model.services import ServiceSpec
from warren.model.stores import StoreEngine

from tests.contract.support.etcd_servers import EtcdCluster
from tests.contract.support.manager_processes import Host, form_cluster, hosts, members, wait_until

EVERYONE = ["m1", "m2", "m3"]


@contextmanager
def three_managers(
    directory: Path, etcd: EtcdCluster | None, **settings: object
) -> Iterator[list[Host]]:
    """Yields managers that joined one at a time. Their log is in `etcd`, or in Raft for None."""
    with hosts(directory, 3) as made:
        if etcd is not None:
            configure_etcd(made, etcd, **settings)
        first = form_cluster(made, StoreEngine.RAFT if etcd is None else StoreEngine.ETCD)
        wait_until(lambda: members(first.cluster()) == EVERYONE, "three members", deadline=120)
        yield made


def configure_etcd(made: list[Host], etcd: EtcdCluster, **settings: object) -> None:
    """Gives the hosts the settings for a new prefix in `etcd`."""
    prefix = f"/warren/{secrets.token_hex(4)}"
    for host in made:
        etcd.write_settings(host.config.etcd_settings, prefix, **settings)


def apply(host: Host, name: str) -> None:
    with host.client(timeout=20.0) as client:
        client.apply_service(ServiceSpec(name=name, image="example/web:1"), ["image"])


def services(host: Host) -> list[str]:
    with host.client(timeout=20.0) as client:
        return [view.service.spec.name for view in client.list_services()]


def leader_of(made: list[Host]) -> Host:
    def found() -> Host | None:
        names = [view.leader for host in made if host.process and (view := host.cluster())]
        return next((h for h in made if h.name in names and h.process), None)

    return wait_until(found, "a living leader is known")


def stale_services(host: Host) -> list[str]:
    with host.client() as client:
        return [view.service.spec.name for view in client.list_services(stale=True)]
