"""Measures how soon a step in the request rate is answered by the right number of ready tasks."""

import time

from tests.harness.waiting import wait_until
from tests.hosts.support.autoscaling import a_routed_service, deployed, requests_to

TARGET = 10
STEPS = ((55, 6), (15, 2))
"""The request rates, each with the replica count that it needs."""
OBSERVED_SECONDS = 12
"""The time for which the count is watched after it has been reached."""


def test_a_step_in_the_load(client, addresses, capsys):
    policy = {"max": 10, "requests_per_second": TARGET, "scale_down_window": "10s"}
    service = a_routed_service("step", autoscale=policy)
    name, ingress = service["name"], [addresses["m1"], addresses["w2"]]

    with deployed(client, service):
        for rate, expected in STEPS:
            with requests_to(ingress, name, per_second=rate):
                decided, ready, counts = _answer(client, name, expected)
            with capsys.disabled():
                print(
                    f"\n{rate} requests/s: {expected} replicas after {decided:.1f} s, "
                    f"converged after {ready:.1f} s; counts {counts}"
                )
            assert counts[-1] == expected
            assert counts in (sorted(counts), sorted(counts, reverse=True))


def _answer(client, name, expected):
    """Returns the seconds until the count is right and has converged, and each count seen."""
    counts = []

    def observe():
        view = client.get_service(name)
        if view.service.spec.replicas not in counts[-1:]:
            counts.append(view.service.spec.replicas)
        return view.status

    decided = wait_until(lambda: observe().desired == expected, seconds=90)
    ready = decided + wait_until(lambda: observe().converged, seconds=60)
    end = time.monotonic() + OBSERVED_SECONDS
    wait_until(lambda: observe() and time.monotonic() > end, seconds=60)
    return decided, ready, counts
