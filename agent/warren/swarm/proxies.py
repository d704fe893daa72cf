"""Replaces a Swarm's reverse proxy with routes, using the Compose converter. It is pure.

The proxy is removed from its stack, so the plan never stops it. It keeps serving the stacks that
are still in the Swarm, while Warren's hosts serve ports 80 and 443 for those that have moved.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from warren.compose.converting.diagnostics import Diagnostics
from warren.compose.converting.proxies import projects
from warren.compose.converting.proxies.ingress import Ingress
from warren.swarm import manifests
from warren.swarm.stacks import CONFIGS, SwarmStack


def with_routes(stacks: Sequence[SwarmStack], *, keep_proxy: bool) -> list[SwarmStack]:
    """Returns the stacks without their proxies. The Compose converter will leave them alone."""
    is_wanted = not keep_proxy and any(projects.needs_ingress(each.project) for each in stacks)
    found = [_converted(each, stacks) if is_wanted else each for each in stacks]
    ids = tuple(key for each in found for key in each.proxies)
    return [
        replace(
            each,
            project=replace(each.project, extension={projects.SWITCH: False}),
            proxies=ids if each.hosts else (),
        )
        for each in found
    ]


def needs_edges(stacks: Iterable[SwarmStack]) -> bool:
    """Returns True if Warren's hosts must be edge nodes."""
    return any(each.hosts for each in stacks)


def _converted(stack: SwarmStack, stacks: Sequence[SwarmStack]) -> SwarmStack:
    diagnostics = Diagnostics({})
    ingress = Ingress(neighbors=tuple(each.project for each in stacks if each is not stack))
    proxied = projects.convert(stack.project, manifests.config_lookup(stacks), ingress, diagnostics)
    project = proxied.project
    gone = [key for key, name in stack.keys.items() if name in proxied.left_out]
    configs = {f"{CONFIGS}/{each['name']}" for each in project.configs.values()}
    return replace(
        stack,
        project=replace(project, notes=(*project.notes, *diagnostics)),
        services=tuple(key for key in stack.services if key not in gone),
        keys={key: name for key, name in stack.keys.items() if key not in gone},
        volumes=tuple(each for each in stack.volumes if each.key in project.volumes),
        files={name: data for name, data in stack.files.items() if name in configs},
        hosts=proxied.hosts,
        proxies=tuple(gone),
    )
