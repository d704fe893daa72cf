# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Queries and changes an etcd cluster with etcdctl, as its administrator, from a member's host."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, TypeVar

from ansible_collections.warren.core.plugins.module_utils.etcd import etcd_host
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_host import CONFIG, EtcdError
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_quorum import Member

Result = TypeVar("Result")


def etcdctl(endpoint: str, *arguments: str, seconds: int = 10) -> str:
    return etcd_host.run(
        etcd_host.PROGRAMS / "bin/etcdctl",
        *(f"--cacert={CONFIG}/ca.crt", f"--cert={CONFIG}/admin.crt", f"--key={CONFIG}/admin.key"),
        *(f"--endpoints={endpoint}", f"--command-timeout={seconds}s", *arguments),
    )


def query(endpoint: str, *arguments: str) -> Any:
    return json.loads(etcdctl(endpoint, "--write-out=json", *arguments, seconds=3))


def members(endpoints: Sequence[str]) -> list[Member]:
    """Returns all members with their health. Fails unless the cluster has a quorum."""
    statuses, errors = _probe(endpoints)
    if not statuses:
        raise EtcdError(
            f"etcd has no quorum or is unreachable at {', '.join(endpoints)} "
            f"({'; '.join(sorted(errors))}): run `journalctl -u warren-etcd` on its hosts"
        )
    if len({each["header"]["cluster_id"] for each in statuses.values()}) > 1:
        raise EtcdError(f"{', '.join(statuses)} belong to different etcd clusters")
    listed = query(next(iter(statuses)), "member", "list")["members"]
    urls = {url for each in listed for url in each.get("clientURLs", ())}
    statuses.update(_probe(urls.difference(endpoints))[0])
    leaders = {each["header"]["member_id"]: each.get("leader") for each in statuses.values()}
    found = (
        Member(
            id=f"{each['ID']:x}",
            name=each.get("name", f"{each['ID']:x}"),
            peer_url=each["peerURLs"][0],
            client_url=each.get("clientURLs", [""])[0],
            is_healthy=each["ID"] in leaders,
            is_learner=each.get("isLearner", False),
            is_leader=leaders.get(each["ID"]) == each["ID"],
        )
        for each in listed
    )
    return sorted(found, key=lambda each: each.name)


def leader_url(found: Iterable[Member]) -> str:
    """Returns the endpoint of the leader, or of another healthy member during an election."""
    return max(found, key=lambda each: (each.is_leader, each.is_healthy)).client_url


def status(endpoint: str) -> dict[str, Any]:
    """Returns the status of a member, and fails unless it serves a linearizable read.

    `endpoint health` is not used, because it also fails during an alarm.
    """
    query(endpoint, "get", "health")
    return dict(query(endpoint, "endpoint", "status")[0]["Status"])


def retry(attempt: Callable[[], Result], seconds: float) -> Result:
    """Repeats an attempt until it succeeds, and raises its last error after the timeout."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            return attempt()
        except EtcdError:
            if time.monotonic() > deadline:
                raise
        time.sleep(0.5)


def _probe(endpoints: Iterable[str]) -> tuple[dict[str, dict[str, Any]], set[str]]:
    with ThreadPoolExecutor(max_workers=9) as pool:
        futures = {url: pool.submit(status, url) for url in endpoints}
    return (
        {url: each.result() for url, each in futures.items() if not each.exception()},
        {str(each.exception()) for each in futures.values() if each.exception()},
    )
