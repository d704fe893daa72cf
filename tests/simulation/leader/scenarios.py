"""Generates a scenario from a seed: a small, nearly full cluster, and what happens to it.

A scenario is plain data that does not depend on how the cluster responds. It stays valid if any of
its parts is removed, so it can be shrunk, stored as YAML, and replayed with later code.
"""

from collections.abc import Callable, Iterator
from dataclasses import asdict, dataclass, fields
from random import Random
from typing import Any

import yaml

from tests.simulation.leader.manifests import FEATURES, JOBS, SERVICES, Manifest, ManifestGenerator

Step = dict[str, Any]
"""`do` names a method of `Actions`, and `after` is a delay in seconds. The rest are arguments."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Scenario:
    """The input of one simulation."""

    seed: int
    """The seed of all delays, and of the failures below."""
    nodes: int
    """The number of nodes. They are named n1, n2, …, and have 4 CPUs and 4 GiB each."""
    task_history: int = 2
    tasks_fail: bool = False
    """True if tasks and checks fail at random, and nodes are sometimes slow."""
    leaders_die: bool = False
    """True if the leader may fail at each step of a rollout or a run."""
    leaders_overlap: bool = False
    """True if a former leader's decision may still be committed after its term."""
    is_limited: bool = False
    """True if decisions are cut short, as they are in a large cluster."""
    compares: bool = False
    """True if incremental reconciliation is compared with a full one."""
    steps: list[Step]
    dry_runs: list[Step]
    """The steps that are planned and then run, one at a time, after the faults have ended."""

    def to_yaml(self) -> str:
        """Returns the scenario without its defaults."""
        defaults = {each.name: each.default for each in fields(self)}
        data = {key: value for key, value in asdict(self).items() if value != defaults[key]}
        return yaml.dump(data, Dumper=_Dumper, default_flow_style=None, sort_keys=False, width=1000)


class _Dumper(yaml.SafeDumper):
    """Indents lists, as yamllint requires."""

    def increase_indent(self, flow: bool = False, indentless: bool = False) -> None:
        super().increase_indent(flow, indentless=False)


def load(text: str) -> Scenario:
    """Returns the scenario that `to_yaml` has written."""
    return Scenario(**yaml.safe_load(text))


def generate(seed: int) -> Scenario:
    """Returns the scenario of a seed."""
    random = Random(seed)
    nodes = random.choice([2, 3, 3, 3, 4, 4, 5])
    generator = _StepGenerator(random, nodes)
    return Scenario(
        seed=seed,
        nodes=nodes,
        task_history=random.choice([0, 2, 2]),
        tasks_fail=random.random() < 0.4,
        leaders_die=random.random() < 0.15,
        leaders_overlap=random.random() < 0.3,
        is_limited=seed % 5 == 1,
        compares=seed % 10 == 0,
        steps=[*generator.deployment(), *generator.events(random.randint(8, 24))],
        dry_runs=[generator.dry_run() for _ in range(3)],
    )


class _StepGenerator:
    """Generates steps. It assumes that each manifest was accepted."""

    def __init__(self, random: Random, nodes: int) -> None:
        self._random = random
        self._nodes = [f"n{number}" for number in range(1, nodes + 1)]
        self._features = {each for each in FEATURES if random.random() < 0.4}
        if "hooks" in self._features and random.random() < 0.5:
            self._features.add("depends_on")
        names = SERVICES[: random.randint(2, len(SERVICES))]
        self._generator = ManifestGenerator(random, self._features, names)
        self._services = {name: self._generator.service(name) for name in names}
        self._has_jobs = bool(self._features & {"hooks", "depends_on", "schedules"})

    def deployment(self) -> Iterator[Step]:
        """Yields the steps that create the services."""
        if "ranking" in self._features:
            yield self._rank()
        jobs = map(self._generator.job, JOBS if self._has_jobs else ())
        yield from (_apply(manifest) for manifest in (*jobs, *self._services.values()))

    def events(self, count: int) -> Iterator[Step]:
        """Yields requests and faults. Some kinds are much more frequent than in other scenarios."""
        kinds = self._kinds()
        weights = [weight * self._random.choice([0.2, 1, 1, 3]) for weight, _ in kinds]
        after = self._random.choice([1, 15, 15, 15])
        for _, kind in self._random.choices(kinds, weights, k=count):
            first, *others = kind()
            yield {"after": after, **first}
            yield from others
            after = self._random.choice([0.05, 0.5, 1, 2, 3, 5, 8, 15, 30])

    def dry_run(self) -> Step:
        """Returns a step that has a plan."""
        manifest, pick = self._service(), self._random.choice
        name = {"name": manifest["name"]}
        update = _apply({**name, **self._generator.change(manifest, may_crash=False)})
        scale = _apply({**name, **self._generator.scale(manifest)})
        drain = {"do": "set_node", "node": self._node(), "availability": "drain"}
        return pick([update, update, update, scale, {"do": "restart", **name}, drain])

    def _kinds(self) -> list[tuple[float, Callable[[], list[Step]]]]:
        pick, uses = self._random.choice, self._features.__contains__
        has_volumes = uses("volumes") or uses("stateful")

        def named(verb: str, **more: object) -> list[Step]:
            return [{"do": verb, "name": self._service()["name"], **more}]

        def fault(action: str) -> list[Step]:
            return [{"do": action, "node": self._node(), "seconds": pick([1, 5, 20, 60, 600])}]

        def of_job(action: str, **more: object) -> list[Step]:
            return [{"do": action, "name": pick(JOBS), **more}]

        acts = ("promote", "promote", "pause", "resume", "resume", "abort", "rollback")
        return [
            (8, lambda: [self._update(self._service())]),
            (2 + 3 * uses("depends_on"), self._update_all),
            (3, self._scale),
            (4, lambda: named("rollout", action=pick(acts))),
            (1.5, lambda: named("rollout", action="set_weight", weight=pick([0, 5, 40, 100]))),
            (1.5, lambda: named("restart")),
            (0.5, lambda: named("stop_task", slot=pick([1, 2]))),
            (1.5, self._stop_and_start),
            (0.5, self._replace_service),
            (4, self._set_node),
            (1.5, lambda: fault("partition")),
            (2.5, lambda: fault("crash")),
            (1, lambda: fault("restart_agent")),
            (1.5, lambda: [{"do": "change_leader"}]),
            (0.5, lambda: [{"do": "lose_registry", "seconds": pick([10, 60])}]),
            (0.5, lambda: [{"do": "add_node"}]),
            (0.3, lambda: [{"do": "remove_node", "node": self._node()}]),
            (0.7, lambda: [{"do": "rebalance"}]),
            (6 * uses("autoscale"), lambda: [self._load(pick([0, 0, 1, 4, 8, 14]))]),
            (3 * uses("autoscale"), self._lose_node_at_peak),
            (3 * uses("autoscale"), self._lose_node_between_peaks),
            (3, self._disturb_update),
            (3 * has_volumes, lambda: named("move", slot=pick([1, 2]), node=self._node())),
            (1.5 * has_volumes, lambda: named("back_up", slot=pick([1, 2]), seconds=pick([3, 15]))),
            (
                3 * has_volumes * uses("backups"),
                lambda: named("restore", slot=pick([1, 2]), node=pick(["", "", self._node()])),
            ),
            (0.5 * has_volumes, lambda: named("release", slot=pick([1, 2]))),
            (2 * uses("ranking"), lambda: [self._rank()]),
            (2 * self._has_jobs, lambda: of_job("run", calls=pick([1, 2]))),
            (0.5 * self._has_jobs, lambda: of_job("cancel")),
            (0.5 * self._has_jobs, lambda: of_job("stop_task", slot=1)),
            (0.2 * self._has_jobs, lambda: of_job("remove")),
            (1.5 * self._has_jobs, self._update_job),
        ]

    def _update(self, manifest: Manifest) -> Step:
        return _apply({"name": manifest["name"], **self._generator.change(manifest)})

    def _update_all(self) -> list[Step]:
        """Returns the updates of a whole stack, as in one declaration."""
        image = self._generator.good_image()
        names = (*JOBS[: self._has_jobs], *self._services)
        return [_apply({"name": name, **image}) for name in names]

    def _disturb_update(self) -> list[Step]:
        """Returns an update with a few events in quick succession, which rarely meet by chance."""
        name = self._service("autoscale")["name"] if self._random.random() < 0.5 else ""
        name = name or self._service("depends_on")["name"]
        events = [
            {"do": "rollout", "name": name, "action": "pause"},
            {"do": "crash", "node": self._node(), "seconds": 60},
            {"do": "load", "name": name, "tasks": 14},
            *self._set_node(),
        ]
        update = _apply({"name": name, **self._generator.good_image()})
        first = self._update_all() if self._random.random() < 0.5 else [update]
        chosen = [each for each in events if self._random.random() < 0.5]
        return [*first, *({"after": self._random.choice([0.5, 2, 8]), **each} for each in chosen)]

    def _lose_node_at_peak(self) -> list[Step]:
        peak = self._load(14)
        loss = {"do": "set_node", "node": self._node(), "availability": "drain", "deadline": 1}
        return [peak, {"after": 20, **loss}, {"after": 5, **peak, "tasks": 0}]

    def _lose_node_between_peaks(self) -> list[Step]:
        peak = self._load(4)
        crash = {"after": 30, "do": "crash", "node": self._node(), "seconds": 60}
        return [peak, {"after": 25, **peak, "tasks": 0}, crash, {"after": 8, **peak}]

    def _load(self, tasks: float) -> Step:
        return {"do": "load", "name": self._service("autoscale")["name"], "tasks": tasks}

    def _update_job(self) -> list[Step]:
        pick = self._random.choice
        change = pick([{"image": pick(["good:1", "bad:1"])}, {"job": self._generator.job_policy()}])
        return [_apply({"name": pick(JOBS), **change})]

    def _scale(self) -> list[Step]:
        manifest = self._service()
        return [_apply({"name": manifest["name"], **self._generator.scale(manifest)})]

    def _stop_and_start(self) -> list[Step]:
        """Stops a service, and usually starts it again. An update may come in between."""
        manifest, pick = self._service(), self._random.choice
        name = {"name": manifest["name"]}
        between = [self._update(manifest)] if self._random.random() < 0.3 else []
        start = [{"after": pick([0.05, 2, 30]), "do": "start", **name}] * pick([0, 1, 1, 1])
        return [{"do": "stop", **name}, *between, *start]

    def _replace_service(self) -> list[Step]:
        name = self._service()["name"]
        self._services[name] = self._generator.service(name)
        return [{"do": "remove", "name": name}, {"after": 8, **_apply(self._services[name])}]

    def _set_node(self) -> list[Step]:
        drain = {"availability": "drain"}
        moving = {**drain, "move_volumes": True}
        others = [{"availability": each} for each in ("active", "active", "active", "pause")]
        options = [drain, drain, moving, moving, {**drain, "deadline": 10}, *others]
        return [{"do": "set_node", "node": self._node(), **self._random.choice(options)}]

    def _rank(self) -> Step:
        return {
            "do": "rank",
            "scores": {name: self._random.randint(-2, 2) for name in self._nodes},
            "exclude": [name for name in self._nodes if self._random.random() < 0.25],
            "seconds": self._random.choice([5, 60, 600]),
        }

    def _service(self, key: str = "name") -> Manifest:
        """Returns a service, preferably one whose manifest has this key."""
        every = list(self._services.values())
        return self._random.choice([each for each in every if key in each] or every)

    def _node(self) -> str:
        return self._random.choice(self._nodes)


def _apply(manifest: Manifest) -> Step:
    return {"do": "apply", "service": manifest}
