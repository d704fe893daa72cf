"""Compares the start rate of a job's short tasks with that of the container runtimes alone.

Run `python -m tests.bench.short_tasks [--fleet NAME]` on three running hosts, by default those that
`make bench-quick` leaves. Both start the same containers on the same hosts, alternately, because
other load varies. For the baseline, each host calls its runtime directly.
"""

import argparse
import statistics
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import timedelta
from pathlib import Path

from warren.client.client import Client, connect
from warren.client.runs import wait_run
from warren.client.waits import wait_service_gone
from warren.model.jobs import JobPolicy
from warren.model.services import Placement, ServiceMode, ServiceSpec

from tests.bench import figures, hosts
from tests.harness.cluster import use_test_contexts
from tests.harness.fleet import fleets, ssh

NAME = "short-tasks"
FIGURE = "job of 100 short tasks, share of the runtime's own rate"
TASKS = 100
COMMAND = ("busybox", "true")
WAIT_TIMEOUT = timedelta(minutes=5)
ALONE = Path(__file__).with_name("runtime_alone.py")


def main() -> int:
    options = _options()
    use_test_contexts()
    ratios = []
    with connect(context=options.fleet) as client, job(client, options.image):
        run_job(client)  # pulls the image on every host
        for _ in range(options.rounds):
            alone, ours = runtimes_alone(options.fleet, options.image), run_job(client)
            ratios.append(100 * ours / alone)
            print(f"{alone:.1f} /s the runtimes alone, {ours:.1f} /s as a job", flush=True)
    print(f"{statistics.median(ratios):.0f} % of the runtimes' own rate (median)")
    if options.record:
        figures.record(FIGURE, figures.WARREN, [statistics.median(ratios)])
    return 0


@contextmanager
def job(client: Client, image: str) -> Iterator[None]:
    """Creates a job with the same total parallelism as the baseline."""
    spec = ServiceSpec(
        name=NAME,
        image=image,
        mode=ServiceMode.JOB,
        command=COMMAND,
        placement=Placement(constraints=(f"node.name in {', '.join(hosts.OF_WARREN)}",)),
        job=JobPolicy(completions=TASKS, parallelism=TASKS),
    )
    client.apply_service(spec, ("image", "mode", "command", "placement", "job"))
    try:
        yield
    finally:
        client.delete_service(NAME)
        wait_service_gone(client, NAME, timeout=WAIT_TIMEOUT)


def run_job(client: Client) -> float:
    """Runs the job and returns its tasks per second."""
    begun = client.run_job(NAME)
    run = wait_run(client, NAME, begun.view.run.number, timeout=WAIT_TIMEOUT).run
    assert run.ended_at is not None
    return TASKS / (run.ended_at - run.started_at).total_seconds()


def runtimes_alone(name: str, image: str) -> float:
    """Returns the containers per second, measured until the slowest host has started its share."""
    fleet = fleets.existing(name)
    program = ALONE.read_bytes()

    def share(place: int) -> float:
        count = len(range(place, TASKS, len(hosts.OF_WARREN)))
        words = ("/opt/warren/venv/bin/python", "-", NAME, str(count), image, *COMMAND)
        command = ssh.argv(fleet, fleet.host(hosts.OF_WARREN[place]), *words)
        done = subprocess.run(command, input=program, capture_output=True, check=True)
        return float(done.stdout)

    with ThreadPoolExecutor() as pool:
        return TASKS / max(pool.map(share, range(len(hosts.OF_WARREN))))


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--fleet", default=hosts.FLEET, help=f"with a cluster ({hosts.FLEET})")
    parser.add_argument("--image", default=hosts.IMAGE, help=f"with busybox ({hosts.IMAGE})")
    parser.add_argument("--rounds", type=int, default=5, help="number of rounds (5)")
    parser.add_argument("--record", action="store_true", help="record the result")
    return parser.parse_args()


if __name__ == "__main__":
    sys.exit(main())
