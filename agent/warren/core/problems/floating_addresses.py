"""Finds the problems of floating addresses: no holder, several, and nodes that cannot serve one."""

from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta

from warren.core.cluster import floating_addresses
from warren.core.problems.problem import Kind, Problem, Subject
from warren.model.floating_addresses import FloatingAddress
from warren.state.cluster import ClusterState

SETTLING = timedelta(seconds=15)
"""The time after a change for which the nodes' reports may contradict each other."""


def find(state: ClusterState, now: datetime) -> Iterator[Problem]:
    """Yields the problems of all floating addresses."""
    current: dict[str, dict[str, FloatingAddress]] = {}
    nodes, unheard_holders = state.nodes.values(), set()
    for node in filter(floating_addresses.is_member, nodes):
        for report in node.description.floating_addresses:
            reports = current.setdefault(report.address, {})
            if floating_addresses.is_reporting(node):
                reports[node.spec.name] = report
            elif report.held:
                unheard_holders.add(report.address)
    for address, reports in current.items():
        subject = Subject(Kind.ADDRESS, address)
        yield from _holders(state, subject, reports, now, has_unheard=address in unheard_holders)
        for name, report in sorted(reports.items()):
            if report.problem:
                grade = subject.critical if report.held else subject.warning
                yield grade(f"on {name}, {report.problem}")
            # A node is also isolated while all others are down, which is listed already.
            if report.isolated and sum(map(floating_addresses.is_reporting, nodes)) > 1:
                yield subject.warning(f"{name} reaches no other node through the mesh")


def _holders(
    state: ClusterState,
    subject: Subject,
    reports: Mapping[str, FloatingAddress],
    now: datetime,
    *,
    has_unheard: bool,
) -> Iterator[Problem]:
    since = max((each.since for each in reports.values()), default=None)
    if since is not None and now - since < SETTLING:
        return
    holders = sorted(name for name, each in reports.items() if each.held)
    # A working standby would have taken over, unless only the worker of the holder is down.
    is_still_held = has_unheard and any(not each.problem for each in reports.values())
    # The report of a holder that has lost its power stands until the node is down.
    assert state.cluster is not None
    if len(holders) > 1 and since and now - since >= SETTLING + state.cluster.spec.node_down_after:
        advice = "allow VRRP (IP protocol 112) between them"
        yield subject.critical(f"is held by {' and '.join(holders)}; {advice}", since)
    elif not holders and not is_still_held:
        yield subject.critical("no ready node holds it")
