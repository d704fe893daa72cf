"""Generates `PLAN.md`, which presents the plan from `plans.py` as host-by-host instructions."""

from collections.abc import Callable, Iterable, Iterator, Sequence

from warren.compose.project import Note
from warren.model import image_names
from warren.swarm import containers, markdown, secrets_template, step_text
from warren.swarm.clusters import Swarm, container_of
from warren.swarm.manifests import Manifests, ManifestsByStack
from warren.swarm.plans import Step
from warren.swarm.stacks import SwarmStack

NAME = "PLAN.md"
_INTRODUCTION = """\
# From Swarm to Warren, host by host

Each host is in one cluster at a time, and both clusters run until the last host has moved. The
clusters therefore never compete for a port, and each step can be undone. The commands reach the
Swarm through {manager}, which moves last.
"""
_SINGLE_HOST_INTRODUCTION = """\
# From Swarm to Warren

The Swarm has one host, {manager}. Its services stop when it moves, and start again in Warren. To
avoid this downtime, set up Warren on another host first and move the stacks there. Copy their data
as described in [volumes.md](volumes.md), with that host as the target.
"""
_SHELL = """\
Run all commands in this directory, in one shell, on the machine that has Ansible and Warren's
checkout. They log in to the hosts as root. Stop at the first command that fails. Set these first:

```
checkout=~/warren
inventory=$checkout/inventory/mine      # with your group_vars: see docs/install/cluster.md
```
"""
_CLEANUP = """\
## Clean up

After everything has worked in Warren for a few days, remove Docker and its data from each host.
Keep containerd on hosts with the system runtime, because Warren uses it there.

```
apt purge docker-ce docker-ce-cli      # or docker.io; with dnf, use `dnf remove`
rm -r /var/lib/docker                  # **deletes the old copies of all volumes**
```
"""


def render(
    swarm: Swarm,
    stacks: Sequence[SwarmStack],
    steps: Sequence[Step],
    stack_manifests: ManifestsByStack,
) -> str:
    """Returns the content of the file."""
    introduction = _INTRODUCTION if len(steps) > 1 else _SINGLE_HOST_INTRODUCTION
    parts = [
        introduction.format(manager=steps[-1].node.hostname),
        _SHELL,
        markdown.table(
            (
                "step",
                "host",
                "current tasks",
                "stacks stopped before the move",
                "stacks started in Warren",
            ),
            (_row(number, step) for number, step in enumerate(steps, 1)),
        ),
        *_unreachable_hosts(swarm),
        _prerequisites(swarm, stacks, stack_manifests),
        *_ports(steps),
        *_host_names(steps),
        *_shared_networks(stacks),
        *(
            step_text.render(swarm, steps, number, stack_manifests)
            for number in range(1, len(steps) + 1)
        ),
        _CLEANUP,
    ]
    return "\n".join(parts)


def _row(number: int, step: Step) -> tuple[str, ...]:
    stopped = ", ".join(stack.name for stack in step.stopped)
    started = ", ".join(stack.name for move in step.moves for stack in move.stacks)
    return f"[{number}](#step-{number})", step.node.hostname, str(step.tasks), stopped, started


def _unreachable_hosts(swarm: Swarm) -> Iterator[str]:
    away = [node.hostname for node in swarm.nodes.values() if not node.ready]
    if away:
        yield (
            "These hosts are not in the plan, because the Swarm cannot reach them: "
            f"{', '.join(sorted(away))}."
        )
        yield "If they have moved to Warren, use the directory of your first import instead."
        yield "The Swarm may list tasks on them as running: do not wait for those to stop.\n"


# The section before the first step.


def _prerequisites(
    swarm: Swarm, stacks: Sequence[SwarmStack], stack_manifests: ManifestsByStack
) -> str:
    lines = ["## Before the first step", ""]
    lines += [
        "- Docker is stopped on each host that moves. This also stops containers that are not "
        "part of"
    ]
    lines += ["  the Swarm. Use `docker ps` to list them."]
    if step_text.has_secrets(swarm, stacks):
        lines += [
            "- Collect the values of the secrets, as "
            f"[{secrets_template.NAME}]({secrets_template.NAME})"
        ]
        lines += [
            "  describes. They are not in these files, and can be read while the Swarm is running."
        ]
    if registries := _registries(swarm, stacks):
        lines += [f"- If {' or '.join(registries)} requires a password, the services need a"]
        lines += ["  `registry_secret`. Swarm does not expose its registry credentials."]
    lines += _unknown_images(swarm, stacks)
    decide = _notes(stack_manifests, lambda each: each.refusals)
    if decide:
        waiting = ", ".join(name for each in stack_manifests.values() for name in each.undecided)
        lines += [
            f"- Resolve these issues before you migrate {waiting or 'the affected stacks'}:",
            "",
        ]
        lines += [markdown.table(("stack", "key", "details"), decide)]
    if know := _notes(stack_manifests, lambda each: each.notes):
        lines += ["- Review these differences from the Swarm:", ""]
        lines += [markdown.table(("stack", "key", "details"), know)]
    return "\n".join([*lines, *([] if decide or know else [""])])


def _notes(
    stack_manifests: ManifestsByStack, kind: Callable[[Manifests], Sequence[Note]]
) -> Sequence[tuple[str, str, str]]:
    return [
        (stack, note.path, note.text)
        for stack, each in stack_manifests.items()
        for note in kind(each)
    ]


def _unknown_images(swarm: Swarm, stacks: Sequence[SwarmStack]) -> Iterator[str]:
    specs = (container_of(swarm.services[key]) for key in _services(stacks))
    unknown = {each.get("Image") for each in specs if containers.health_check(swarm, each) is None}
    if images := sorted(filter(None, unknown)):
        yield "- Swarm runs an image's `HEALTHCHECK`, but Warren runs only the `health` check of a"
        yield "  manifest. Without one, tasks get traffic before they are ready. These images are"
        yield "  not on the manager, so their checks are unknown. Run `docker pull` for them there,"
        yield "  and import again:"
        yield from (f"  - `{markdown.cell(image)}`" for image in images)


def _services(stacks: Iterable[SwarmStack]) -> Iterator[str]:
    for stack in stacks:
        yield from stack.services


def _registries(swarm: Swarm, stacks: Sequence[SwarmStack]) -> list[str]:
    images = (container_of(swarm.services[key]).get("Image") for key in _services(stacks))
    found = {image_names.registry_of(str(image)) for image in images if image}
    return sorted(found - {image_names.DOCKER_HUB})


def _ports(steps: Sequence[Step]) -> Iterator[str]:
    rows = [
        (port, stack.name, f"[{number}](#step-{number})")
        for number, step in enumerate(steps, 1)
        for move in step.moves
        for stack in move.stacks
        for port in step_text.published_ports([stack])
    ]
    if rows:
        yield "## Ports\n"
        yield (
            "The Swarm hosts serve each port until its step. After that, the Warren hosts serve "
            "it.\n"
        )
        yield markdown.table(("port", "stack", "step"), rows)


def _host_names(steps: Sequence[Step]) -> Iterator[str]:
    rows = [
        (f"`{host}`", stack.name, f"[{number}](#step-{number})")
        for number, step in enumerate(steps, 1)
        for move in step.moves
        for stack in move.stacks
        for host in stack.hosts
    ]
    if rows:
        yield "## Host names\n"
        yield "The proxy does not move, and keeps ports 80 and 443 on the Swarm's hosts. Each host"
        yield "that joins Warren becomes an edge node, which serves routes on these ports. A name"
        yield "must point at the Swarm's hosts until its step, and at Warren's hosts after it, so"
        yield "move stacks that share a name one right after the other. For HTTPS, set"
        yield "`warren_acme_email` before the first step (docs/networking/https.md).\n"
        yield markdown.table(("host name", "stack", "step"), rows)


def _shared_networks(stacks: Sequence[SwarmStack]) -> Iterator[str]:
    """Yields the section on shared networks, over which services can call other stacks."""
    users: dict[str, list[str]] = {}
    for stack in stacks:
        for network in stack.project.networks.values():
            users.setdefault(network["name"], []).append(stack.name)
    rows = [(name, ", ".join(found)) for name, found in sorted(users.items()) if len(found) > 1]
    if rows:
        yield "## Calls between stacks\n"
        yield (
            "Stacks that share a network may call each other. These calls fail while only one of "
            "them"
        )
        yield "has moved, so move such stacks one right after the other, regardless of the table.\n"
        yield markdown.table(("network", "stacks"), rows)
