"""Times the commands that users run, as processes on this machine."""

import os
import resource
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path

import yaml
from warren.client import Client

from tests.bench.rollouts import SERVICE
from tests.harness import commands


@contextmanager
def services_file(count: int, image: str, **more: object) -> Iterator[Path]:
    """Provides a file with these services, which is valid for Compose and deploy-service.yml."""
    services = {f"{SERVICE}-{number}": {"image": image} for number in range(count)}
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory) / "compose.yaml"
        path.write_text(yaml.safe_dump({"services": services, **more}))
        yield path


def wall_seconds(command: Sequence[str], variables: Mapping[str, str]) -> float:
    """Returns the duration of a command that must succeed."""
    environment = {**os.environ, **variables}
    environment.pop("PYTHONDONTWRITEBYTECODE", None)  # An installed command has its bytecode.
    began = time.perf_counter()
    commands.run(*command, environment=environment)
    return time.perf_counter() - began


def cpu_ms(command: Sequence[str], variables: Mapping[str, str]) -> float:
    """Returns the CPU time of a command that must succeed."""
    before = children_seconds()
    wall_seconds(command, variables)
    return (children_seconds() - before) * 1000


def seconds_after_slowest(
    client: Client, command: Sequence[str], variables: Mapping[str, str]
) -> float:
    """Returns for how long a deployment goes on after its slowest service is ready.

    The cluster must have no other services, and its managers must share this machine's clock.
    """
    wall_seconds(command, variables)
    ended = datetime.now(UTC)
    ready = [view.status.converged_since for view in client.list_services()]
    assert all(ready), "the command has returned before all services were ready"
    return (ended - max(filter(None, ready))).total_seconds()


def children_seconds() -> float:
    """Returns the CPU time of the child processes that have exited."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime
