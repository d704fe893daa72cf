"""`secrets.example.yml`: the secrets whose values people have to give, as no Swarm does."""

import shlex
from collections.abc import Iterator, Sequence

from warren.swarm.clusters import Data, Stored, Swarm, container_of, items
from warren.swarm.moving_data import remote
from warren.swarm.stacks import Names, Stack

NAME = "secrets.example.yml"
DIRECTORY = "secrets"
"""Where their values are put, beside that file."""
_INTRODUCTION = """\
# A Swarm tells nobody the values of its secrets. Put each into the file that its src names, before
# the first host moves:
#
#   umask 077 && mkdir -p secrets
#
# - While the Swarm runs, the command beside a secret reads it in a container that has it.
# - Or write it from wherever you have it. Every byte counts, also a line's end.
#
# When the first host has joined Warren: warren apply -f secrets.example.yml, and remove the files.
# Secrets in a vault are given to the module warren.core.warren_secret instead, with
# value: "{{ vault_... }}".
secrets:
"""


def text(swarm: Swarm, names: Names, stacks: Sequence[Stack]) -> str:
    """The whole file; empty if no service has a secret."""
    wanted = {service for stack in stacks for service in stack.services}
    found = [
        _entry(swarm, names.secrets[stored.name], stored, users)
        for stored in sorted(swarm.secrets.values(), key=lambda each: each.name)
        if (users := list(_users(swarm, stored, wanted)))
    ]
    return _INTRODUCTION + "".join(found) if found else ""


def _users(swarm: Swarm, stored: Stored, wanted: set[str]) -> Iterator[tuple[str, Data]]:
    """Services that have it, each with its reference."""
    for key in swarm.services:
        for each in items(container_of(swarm.services[key]), "Secrets"):
            if key in wanted and each.get("SecretName") == stored.name and each.get("File"):
                yield key, each


def _entry(swarm: Swarm, name: str, stored: Stored, users: Sequence[tuple[str, Data]]) -> str:
    services = ", ".join(dict.fromkeys(_name(swarm, key) for key, _ in users))
    command = next(_commands(swarm, name, users), "")
    hint = command or "no container has it now: take it from where it came from"
    return (
        f"  # {_line(stored.name)} in the Swarm, for {_line(services)}\n"
        f"  #   {hint}\n"
        f"  {name}: {{src: {DIRECTORY}/{name}}}\n"
    )


def _commands(swarm: Swarm, name: str, users: Sequence[tuple[str, Data]]) -> Iterator[str]:
    """Through `/proc`, as not every image has a command that prints a file."""
    for key, reference in users:
        target = str(reference["File"].get("Name") or reference["SecretName"])
        path = target if target.startswith("/") else f"/run/secrets/{target}"
        label = shlex.quote(f"label=com.docker.swarm.service.name={_name(swarm, key)}")
        container = f"$(docker ps -q -f {label} | head -n1)"
        process = f"$(docker inspect -f {{{{.State.Pid}}}} {container})"
        read = f"cat /proc/{process}/root{shlex.quote(path)}"
        for task in swarm.tasks:
            if task.service == key and task.node in swarm.nodes:
                host = remote(swarm.nodes[task.node])
                yield f"{host} {shlex.quote(read)} > {DIRECTORY}/{name}"


def _name(swarm: Swarm, key: str) -> str:
    return str(swarm.services[key]["Spec"].get("Name", ""))


def _line(text: str) -> str:
    return " ".join(text.split())
