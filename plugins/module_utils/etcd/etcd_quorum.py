# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decides which changes to the members of an etcd cluster are safe. It performs no I/O."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_host import EtcdError


class Member(NamedTuple):
    id: str
    name: str
    """The member's name, or its ID if it has never started."""
    peer_url: str
    client_url: str
    is_healthy: bool = True
    is_learner: bool = False
    is_leader: bool = False


def require_healthy(members: Iterable[Member], action: str) -> None:
    """Fails unless all voters among the members are healthy."""
    names = [each.name for each in members if not (each.is_healthy or each.is_learner)]
    if names:
        raise EtcdError(
            f"cannot {action} while etcd is unhealthy on {', '.join(names)}: repair it there, or "
            f"run etcd.yml with -e etcd_remove={','.join(names)}"
        )


def require_stoppable(members: Sequence[Member], peer_url: str) -> None:
    """Fails if stopping this member would take a second voter out of service."""
    for each in members:
        if each.peer_url == peer_url and each.is_healthy and not each.is_learner:
            require_healthy(members, f"stop the etcd member {each.name}")


def removals(
    members: Sequence[Member],
    hosts: Mapping[str, str],
    empty: Collection[str],
    requested: Collection[str],
) -> list[Member]:
    """Returns the members to remove, in an order in which each step keeps the quorum.

    `hosts` has the peer URL of each host that responded. A member is removed only on request, or
    if a host without data has its address or name. A host's address takes precedence, because
    hosts can be renamed.
    """
    owners = {url: host for host, url in hosts.items()}
    leaving = [
        each
        for each in members
        if owners.get(each.peer_url, each.name) in (*empty, *requested) or each.id in requested
    ]
    voters = [each for each in members if each not in leaving and not each.is_learner]
    healthy = sum(each.is_healthy for each in voters)
    if leaving and healthy <= len(voters) // 2:
        raise EtcdError(
            f"cannot remove {', '.join(each.name for each in leaving)} from etcd: {healthy} of the "
            f"remaining {len(voters)} members would be healthy, which is not a quorum"
        )
    return sorted(leaving, key=lambda each: (each.is_healthy, each.is_leader))
