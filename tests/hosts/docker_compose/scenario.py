"""Describes a scenario as data, and plays it on both engines.

An observation maps keys to text:

    exit               The exit code of the step's script
    output             Its standard output, if the step expects one
    web                What happened to the container: started, kept, restarted or recreated
    web image          The image's /version; likewise `command`, `user` and `directory`
    web $NAME          A variable
    web /data/log      The words in a file

A service that does not run has no keys.
"""

import shutil
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from textwrap import dedent

from tests.hosts.docker_compose import engines
from tests.hosts.docker_compose.engines import ENGINES, Container, Engine

Observation = Mapping[str, str]


@dataclass(frozen=True, slots=True, kw_only=True)
class Differs:
    """A documented difference. `row` is the first cell of its row in the migration guide."""

    row: str
    docker: str | None
    warren: str | None


@dataclass(frozen=True, slots=True)
class Step:
    """A bash script. Both engines must agree on every key that is not expected to differ."""

    script: str
    expected: Mapping[str, str | Differs | None] = field(default_factory=dict)
    """The values that the step is about, with None for an absent key. `exit` defaults to 0."""
    latest: str = ""
    """The image to which the tag $REGISTRY/PROJECT:latest is moved before the step."""
    reboot: bool = False
    """True if the hosts are rebooted before the step."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Scenario:
    name: str
    """The name of the project."""
    compose: str
    files: Mapping[str, str] = field(default_factory=dict)
    steps: tuple[Step, ...]

    @property
    def reboots(self) -> bool:
        return any(step.reboot for step in self.steps)


def play(scenario: Scenario) -> Iterator[str]:
    """Yields a report on each step that does not go as expected."""
    projects = [_Project(engine, scenario) for engine in ENGINES]
    with ThreadPoolExecutor() as pool:
        list(pool.map(_Project.create, projects))
        for number, step in enumerate(scenario.steps, start=1):
            if step.latest:
                engines.move_tag(scenario.name, step.latest)
            if step.reboot:
                engines.reboot()
            observations, outputs = zip(
                *pool.map(_Project.take, projects, (step, step)), strict=True
            )
            if found := list(surprises(step, *observations)):
                yield "\n".join([f"Step {number}: {step.script}", *found, *outputs])
        list(pool.map(_Project.remove, projects))


def surprises(step: Step, docker: Observation, warren: Observation) -> Iterator[str]:
    """Yields each undocumented difference, and each value that is not the expected one."""
    expected = {"exit": "0", **step.expected}
    for key in sorted({*docker, *warren, *expected}):
        service = key.partition(" ")[0]
        if key not in expected and key != service and (service in docker) != (service in warren):
            continue  # It is enough to report that the service runs on only one side.
        found = docker.get(key), warren.get(key)
        shown = f"  {key}: Docker has {found[0]!r}, Warren has {found[1]!r}"
        value = expected.get(key, found[0])
        if isinstance(value, Differs):
            if found != (value.docker, value.warren):
                yield f"{shown}; expected {value}"
        elif found[0] != value:
            yield f"{shown}; expected {value!r}"
        elif found[1] != value:
            yield f"{shown}; fix Warren, or document the difference"


class _Project:
    """A scenario's project on one engine."""

    def __init__(self, engine: Engine, scenario: Scenario) -> None:
        self._engine = engine
        self._scenario = scenario
        self._before: Mapping[str, Container] = {}

    def create(self) -> None:
        directory = self._engine.directory(self._scenario.name)
        if directory.exists():  # An interrupted run on kept hosts has left it.
            self.remove()
        for name, text in {"compose.yaml": self._scenario.compose, **self._scenario.files}.items():
            (directory / name).parent.mkdir(parents=True, exist_ok=True)
            (directory / name).write_text(dedent(text).lstrip("\n"))

    def take(self, step: Step) -> tuple[Observation, str]:
        """Returns the observation after the step, and what the step has printed."""
        done = self._engine.run(self._scenario.name, step.script)
        observation = {"exit": str(done.returncode)}
        if "output" in step.expected:
            observation["output"] = " ".join(done.stdout.split())
        containers = self._engine.containers(self._scenario.name)
        for name, container in containers.items():
            observation[name] = _change(self._before.get(name), container)
            observation |= {f"{name} {key}": value for key, value in container.facts.items()}
        self._before = containers
        return observation, f"--- {self._engine.compose}:\n{done.stdout}{done.stderr}"

    def remove(self) -> None:
        name = self._scenario.name
        self._engine.run(name, f"rm compose.yaml; compose -p {name} down --volumes")
        shutil.rmtree(self._engine.directory(name))


def _change(before: Container | None, after: Container) -> str:
    if before is None:
        return "started"
    if before.id != after.id:
        return "recreated"
    return "kept" if before.pid == after.pid else "restarted"
