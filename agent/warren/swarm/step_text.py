"""Generates one step of `PLAN.md`. Every command block can be pasted into a shell unchanged."""

import shlex
from collections.abc import Iterable, Iterator, Sequence

from warren.swarm import inventories, manifests, markdown, proxies, secrets_template, volume_text
from warren.swarm.clusters import Swarm, SwarmNode, container_of, replicas_of
from warren.swarm.manifests import Manifests, ManifestsByStack
from warren.swarm.plans import StackMove, Step
from warren.swarm.stacks import SwarmStack
from warren.swarm.volume_text import ssh_command


def render(
    swarm: Swarm, steps: Sequence[Step], number: int, stack_manifests: ManifestsByStack
) -> str:
    """Returns the section for a step. Steps are numbered from 1."""
    step, manager = steps[number - 1], steps[-1].node
    joined = [each.node for each in steps[:number]]
    lines = [f"## Step {number}", "", f"Move **{step.node.hostname}** to Warren.", ""]
    if stops := list(_stop(swarm, manager, step.stopped)):
        lines += [f"Stop {_names(step.stopped)}, which cannot run in the Swarm without this host:"]
        lines += ["", markdown.block(stops), *_downtime_warnings(steps, number)]
    lines += _clients(steps, number)
    lines += [
        "Drain the host and stop Docker on it. Docker's firewall policy would drop the traffic that"
    ]
    lines += ["Warren forwards, so reset that too:", "", markdown.block(_leave(step.node, manager))]
    paths = sorted({path for each in stack_manifests.values() for path in each.bind_paths})
    lines += [f"Save this as `$inventory/step-{number}.yml`, then join the host to Warren:", ""]
    is_on_host = any(each.uses_host_network for each in stack_manifests.values())
    is_edge = proxies.needs_edges(_started(steps))
    inventory = inventories.addition(swarm, joined, paths, host_network=is_on_host, is_edge=is_edge)
    lines += [markdown.block(inventory, "yaml")]
    stored = number == 1 and has_secrets(swarm, _started(steps))
    joins = [_playbook("site.yml"), "warren node ls"]
    joins += [f"warren apply -f {secrets_template.NAME}"] if stored else []
    lines += [markdown.block(joins)]
    for move in step.moves:
        lines += [f"### {_names(move.stacks)}", ""]
        lines += [
            line for stack in move.stacks for line in _decisions(stack, stack_manifests[stack.name])
        ]
        stops = [] if move in step.resumed else list(_stop(swarm, manager, move.stacks))
        lines += _move(move, stack_manifests, joined, stops)
    lines += ["To undo this step:", "", markdown.block(_undo_commands(swarm, steps, number))]
    lines += [f"Then delete `$inventory/step-{number}.yml`.", ""]
    if any(move.copies for move in step.moves):
        lines[-2] += " Data that was written in Warren in the meantime stays in its volumes."
    return "\n".join(lines)


def has_secrets(swarm: Swarm, stacks: Iterable[SwarmStack]) -> bool:
    keys = (key for stack in stacks for key in stack.services)
    return any(container_of(swarm.services[key]).get("Secrets") for key in keys)


def published_ports(stacks: Iterable[SwarmStack], mode: str = "") -> list[str]:
    """Returns the published ports, such as `80/tcp`, of one mode or of all."""
    return [
        f"{port['published']}/{port['protocol']}"
        for stack in stacks
        for service in stack.project.services.values()
        for port in service.get("ports", ())
        if port.get("published") and mode in ("", port["mode"])
    ]


def _downtime_warnings(steps: Sequence[Step], number: int) -> Iterator[str]:
    stopped = {stack.name for stack in steps[number - 1].stopped}
    for later, step in enumerate(steps[number:], number + 1):
        if stacks := [stack for stack in _started([step]) if stack.name in stopped]:
            yield f"**The downtime of {_names(stacks)} lasts until [step {later}](#step-{later})**,"
            yield f"because Warren cannot run all tasks before {step.node.hostname} has joined.\n"


def _clients(steps: Sequence[Step], number: int) -> Iterator[str]:
    """Yields advice to redirect clients, because this host will stop serving Swarm's ingress
    ports.
    """
    stopped = {stack.name for step in steps[:number] for stack in step.stopped}
    running = [stack for stack in _started(steps[number - 1 :]) if stack.name not in stopped]
    proxied = ("80/tcp", "443/tcp") if proxies.needs_edges(running) else ()
    if ports := {*published_ports(running), *proxied}:
        hosts = ", ".join(step.node.address for step in steps[number:])
        yield (
            f"Redirect clients that reach {', '.join(sorted(ports))} through this host to another "
            "Swarm host:"
        )
        yield f"{hosts}."
        yield ""


def _leave(node: SwarmNode, manager: SwarmNode) -> Iterator[str]:
    name = shlex.quote(node.hostname)
    if node is not manager:
        yield _run_on(manager, f"docker node update --availability drain {name}")
        yield _wait_until_stopped(manager, f"docker node ps {name}")
        if node.manager:
            yield _run_on(manager, f"docker node demote {name}")
    yield _run_on(node, "systemctl disable --now docker.socket docker.service")
    yield _run_on(node, "iptables -P FORWARD ACCEPT")


def _decisions(stack: SwarmStack, stack_manifests: Manifests) -> Iterator[str]:
    if stack_manifests.undecided:
        place = f"{stack.name}/{manifests.UNDECIDED}"
        yield f"**First resolve the issues of {', '.join(stack_manifests.undecided)}:**\n"
        yield markdown.table(
            ("key", "details"), ((each.path, each.text) for each in stack_manifests.refusals)
        )
        yield f"Edit `{place}`, then move it next to the stack's other files:\n"
        yield markdown.block([f"mv -i {place} {stack.name}/"])


def _move(
    move: StackMove,
    stack_manifests: ManifestsByStack,
    joined: Sequence[SwarmNode],
    stops: Sequence[str],
) -> Iterator[str]:
    """Yields the instructions for a move. `stops` is empty if the stacks are already stopped."""
    # An NFS volume must also have only one writer.
    has_data = any(stack.volumes for stack in move.stacks)
    if stops and has_data:
        yield "Stop it in the Swarm, so that its data no longer changes:\n"
        yield markdown.block(stops)
    if move.copies:
        names = (copy.volume.new for copy in move.copies)
        links = ", ".join(f"[{name}]({volume_text.NAME}#{name})" for name in names)
        yield f"Copy its volumes: {links}. Then start it in Warren:\n"
    yield markdown.block(_start(move.stacks, stack_manifests, joined[0]))
    if ports := published_ports(move.stacks, "ingress"):
        hosts = ", ".join(node.address for node in joined)
        yield (
            f"Point clients of {', '.join(ports)} (DNS, load balancer) at the Warren hosts: "
            f"{hosts}.\n"
        )
    if ports := published_ports(move.stacks, "host"):
        yield f"Point clients of {', '.join(ports)} at the hosts on which the tasks now run.\n"
    if routed := [f"`{host}`" for stack in move.stacks for host in stack.hosts]:
        hosts = ", ".join(node.address for node in joined)
        yield f"Point the DNS records of {', '.join(routed)} at the Warren hosts: {hosts}."
        yield "A certificate can be issued only after that. Check `warren route ls`, and run"
        yield "`warren certificate renew HOST` to retry a failed order at once.\n"
    if stops and not has_data:
        yield "Once it works in Warren, stop it in the Swarm:\n"
        yield markdown.block(stops)


def _start(
    stacks: Sequence[SwarmStack], stack_manifests: ManifestsByStack, host: SwarmNode
) -> Iterator[str]:
    for stack in stacks if len(stacks) > 1 else ():  # They may use each other's volumes.
        if manifests.VOLUMES in stack_manifests[stack.name].files:
            yield f"warren apply -f {stack.name}/{manifests.VOLUMES} --owner {stack.name}"
    for stack in stacks:
        yield f"warren apply -f {stack.name} --owner {stack.name}"
        yield f"warren stack ps {stack.name}"
    for port in published_ports(stacks, "ingress"):
        if port.endswith("/tcp"):
            yield f"nc -vz {host.address} {port.removesuffix('/tcp')}"


def _stop(swarm: Swarm, manager: SwarmNode, stacks: Iterable[SwarmStack]) -> Iterator[str]:
    """Yields commands that stop the stacks' replicated services.

    Global services keep running, because each host's task stops when the host leaves.
    """
    if names := list(_replicas(swarm, stacks)):
        yield _scale(manager, dict.fromkeys(names, 0))
        yield _wait_until_stopped(manager, f"docker service ps {shlex.join(names)}")


def _wait_until_stopped(manager: SwarmNode, listing: str) -> str:
    """Returns a command that waits until the listed tasks have stopped.

    `docker service scale` and a drain return while containers are still shutting down.
    """
    columns = '--format "{{.Name}} {{.Node}} {{.CurrentState}}"'
    running = f'{listing} {columns} | grep -E " (Starting|Running) "'
    return _run_on(manager, f"while {running}; do sleep 2; done")


def _undo_commands(swarm: Swarm, steps: Sequence[Step], number: int) -> Iterator[str]:
    """Yields the commands that undo a step, in reverse order."""
    step, manager = steps[number - 1], steps[-1].node
    for stack in reversed(_started([step])):
        yield f"warren stack rm {stack.name}"
    if number == 1:  # Removing the first host removes the cluster.
        yield _playbook("reset.yml -e warren_reset_confirm=yes")
    else:
        promoted = inventories.new_managers([each.node for each in steps[:number]])
        if others := [node.name for node in promoted if node is not step.node]:
            yield f"warren node demote {' '.join(others)}"
        options = "-e warren_reset_confirm=yes -e remove_keep_volumes=yes"
        yield _playbook(f"remove-node.yml --limit {step.node.name} {options}")
    yield _run_on(step.node, "systemctl enable --now docker.service")
    if step.node is not manager:
        name = shlex.quote(step.node.hostname)
        if step.node.manager:
            yield _run_on(manager, f"docker node promote {name}")
        yield _run_on(manager, f"docker node update --availability active {name}")
    stopped = [*step.stopped, *(stack for move in step.after for stack in move.stacks)]
    if replicas := _replicas(swarm, stopped):
        yield _scale(manager, replicas)


def _replicas(swarm: Swarm, stacks: Iterable[SwarmStack]) -> dict[str, int]:
    """Returns the nonzero replica counts of the replicated services, by name in the Swarm."""
    services = (swarm.services[key] for stack in stacks for key in stack.services)
    found = {each["Spec"]["Name"]: replicas_of(each) for each in services}
    return {name: count for name, count in sorted(found.items()) if count}


def _scale(manager: SwarmNode, replicas: dict[str, int]) -> str:
    words = (f"{name}={count}" for name, count in replicas.items())
    return _run_on(manager, f"docker service scale --detach {shlex.join(words)}")


def _run_on(node: SwarmNode, command: str) -> str:
    return f"{ssh_command(node)} {shlex.quote(command)}"


def _playbook(arguments: str) -> str:
    """Returns a playbook command that runs in the checkout, so that Ansible reads its
    ansible.cfg.
    """
    return f'(cd "$checkout" && ansible-playbook -i "$inventory" {arguments})'


def _started(steps: Iterable[Step]) -> list[SwarmStack]:
    return [stack for step in steps for move in step.moves for stack in move.stacks]


def _names(stacks: Iterable[SwarmStack]) -> str:
    return ", ".join(stack.name for stack in stacks)
