"""Checks that no sequence of a deployer's operations leads to something that the policies deny.

The policies are stored first, so no object predates them. The check does not use the code under
test: it reads the stored objects and the template of each task.
"""

from contextlib import suppress
from random import Random

import pytest
from warren.model import capabilities, containers, hardening, image_names
from warren.model.errors import WarrenError
from warren.model.volumes import HOLD_LABEL

from tests.unit.client.admission.writes import apply

SERVICES, JOBS, VOLUMES = ("web", "db"), ("migrate", "report"), ("data", "disk-1", "disk-2")
RULES = {
    "pinned": "containers.all(c, !c.security.privileged || c.image.endsWith('/app:1'))",
    "tagged": "!containers.exists(c, c.image.endsWith(':latest'))",
    "no-admin": "containers.all(c, c.security.privileged || "
    "!('NET_ADMIN' in c.security.capabilities.add))",
    "no-gpu": "containers.all(c, c.resources.reservations.gpus == '')",
    "no-mail": "service.ports.all(p, p.published != 25)",
    "no-debug": "service.replicas == 0 || !('DEBUG' in service.env)",
    "safe": "service.update.on_failure != 'continue'",
}
POLICIES = [
    *({"name": name, "kinds": "service", "require": text} for name, text in RULES.items()),
    {"name": "away", "kinds": "volume", "require": "volume.node in ['m1', 'm2']"},
]
IMAGES = ("app:1", "app:1", "app:1", "app:2", "app:2", "docker.io/library/app:2", "app")
ADDED = ("CHOWN", "NET_ADMIN", "net_admin", "CAP_NET_ADMIN", "ALL")


def template_problems(template):
    for view in containers.containers_of(hardening.in_effect(template)):
        image, security = image_names.full_name(view.image), view.security
        if image.endswith(":latest") or (security.privileged and not image.endswith("/app:1")):
            yield f"image {image}"
        if {"NET_ADMIN", "ALL"} & set(map(capabilities.name, security.capabilities.add)):
            yield "NET_ADMIN"
        if view.resources.reservations.device_amounts:
            yield "a GPU"


def problems(state):
    for name, service in state.services.items():
        spec = service.spec
        yield from (f"{name} has {each}" for each in template_problems(spec))
        if any(0 < port.published <= 25 < port.published + port.count for port in spec.ports):
            yield f"{name} publishes port 25"
        if spec.replicas and "DEBUG" in spec.env:
            yield f"{name} runs with DEBUG"
        policies = (spec.policy, *(each.policy for each in service.rollouts))
        if any(each.on_failure.value == "continue" for each in policies):
            yield f"{name} continues after a failure"
    for task in state.tasks.values():
        yield from (f"{task.name} has {each}" for each in template_problems(task.template))
        if "DEBUG" in task.template.env:
            yield f"{task.name} runs with DEBUG"
    for name, volume in state.volumes.items():
        if (volume.node_name or volume.spec.node) not in ("m1", "m2"):
            yield f"{name} is not on m1 or m2"


class Deployer:
    """Chooses operations, most of which a policy or the API refuses."""

    def __init__(self, client, random):
        self.client, self.random, self.pick = client, random, random.choice

    def container(self):
        return self.pick(
            [
                *[{"image": self.pick(IMAGES)}] * 3,
                *[{"security": {"privileged": self.random.random() < 0.7}}] * 2,
                {"security": {"capabilities": {"add": [self.pick(ADDED)]}}},
                {"resources": {"reservations": {"devices": {"nvidia.com/gpu": 1}}}},
                {"env": self.pick([{}, {"DEBUG": "1"}, {"DEBUG": "1"}])},
            ]
        )

    def update(self):
        hook = self.pick(["before", "before", "after", "on_rollback"])
        failure = self.pick(["rollback"] * 5 + ["continue"])
        return {"monitor": "0s", "on_failure": failure, hook: {"job": self.pick(JOBS)}}

    def service(self):
        slots = [{"source": "disk", "target": "/disk", "per_slot": True}]
        changes = [
            *[self.container()] * 5,
            *[{"replicas": self.pick([0, 0, 1, 1, 2, 3])}] * 3,
            {"replicas": 0, "env": {"DEBUG": "1"}},
            {"update": self.update()},
            {"image": self.pick(IMAGES), "update_override": self.update()},
            {"sidecars": [{"name": "side", "image": "app:1", **self.container()}]},
            {"ports": [dict.fromkeys(("target", "published"), self.pick(["20-30", 25, 26]))]},
            {"stateful": True, "mounts": slots},
        ]
        return {"name": self.pick(SERVICES), **self.pick(changes)}

    def volume(self):
        labels = {f"{HOLD_LABEL}{self.pick(SERVICES)}": str(self.pick([1, 1, 2]))}
        keys = self.pick([{"labels": labels}, {"labels": labels}, {"node": self.node()}])
        return {"name": self.pick(VOLUMES), **keys}

    def node(self):
        return self.pick(["m1", "m2", "m3", ""])

    def operation(self):
        """Returns a function and its arguments."""
        client, name = self.client, self.pick(SERVICES)
        secret = {"name": "key", "value": str(self.random.random())}
        return self.pick(
            [
                *[(apply, [client], {"services": [self.service()]})] * 8,
                *[(apply, [client], {"services": [{"name": self.pick(JOBS), **self.container()}]})]
                * 3,
                (apply, [client], {"services": [self.service()], "volumes": [self.volume()]}),
                (apply, [client], {"volumes": [self.volume()]}),
                (apply, [client], {"secrets": [secret]}),
                (client.roll_back_service, [name, self.pick([0, 1, 2, 3])], {}),
                (client.run_job, [self.pick(JOBS)], {"env": self.pick([{}, {"DEBUG": "1"}])}),
                (client.move_volume, [self.pick(VOLUMES), self.node()], {}),
                (client.release_volume, [self.pick(VOLUMES), self.node()], {}),
            ]
        )


@pytest.mark.parametrize("seed", range(8))
def test_everything_that_is_stored_or_runs_passes_the_policies(manager, operator, deployer, seed):
    base = {"image": "app:1", "secrets": [{"name": "key"}], "update": {"monitor": "0s"}}
    mounts = [{"source": "data", "target": "/data", "read_only": True}]
    apply(
        operator,
        admission_policies=POLICIES,
        secrets=[{"name": "key", "value": "1"}],
        volumes=[{"name": "data", "node": "m1"}],
        services=[
            {"name": "web", **base, "mounts": mounts},
            {"name": "db", **base},
            *({"name": name, "image": "app:1", "mode": "job"} for name in JOBS),
        ],
    )
    user, admitted = Deployer(deployer, Random(seed)), []

    for _ in range(120):
        function, arguments, keys = user.operation()
        with suppress(WarrenError):
            if getattr(function(*arguments, **keys), "changed", True):
                admitted.append(f"{function.__name__} {arguments[function is apply :]} {keys}")
        assert sorted(problems(manager.state)) == [], "\n".join(admitted)

    assert len(admitted) > 15
