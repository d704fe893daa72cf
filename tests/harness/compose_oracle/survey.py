"""Measures how many Compose projects convert. Nothing is built, pulled or run.

    python -m tests.harness.compose_oracle.survey DIRECTORY [--compare docker-compose]

Each subdirectory is one project. It counts only if the real manager also accepts it in a dry run.
`--compare` checks each converted service against the output of that program's `config` command.
"""

import argparse
import json
import subprocess
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from warren.client import Client, declaration_files
from warren.client.connection import Connection
from warren.compose import deploy, reading
from warren.compose.converting import ConvertedProject, names
from warren.compose.project import Project
from warren.model import builds, declarations
from warren.model.errors import WarrenError

from tests.harness.in_memory.loop import background_loop
from tests.harness.in_memory.manager import InMemoryManager, isolated

UNTOUCHED, WITH_FLAG, REFUSED = "untouched", "with --without-docker-socket", "refused"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--compare", metavar="PROGRAM", help="path of docker-compose")
    parser.add_argument("--edges", action="store_true", help="use a cluster with edge nodes")
    options = parser.parse_args()
    projects = sorted(each for each in options.directory.iterdir() if each.is_dir())
    counts: Counter[str] = Counter()
    with isolated(), TemporaryDirectory() as scratch, background_loop() as loop:
        manager = InMemoryManager(loop, Path(scratch))
        if options.edges:
            _make_edges(manager)
        endpoint = manager.listen_unix(Path(scratch, "warren.sock"))
        with Client(
            Connection(endpoints=(endpoint,), credentials=None, source="survey"), timeout=120
        ) as client:
            for project in projects:
                outcome, lines = _survey(client, project.resolve(), options.compare)
                counts[outcome] += 1
                print(f"{project.name}: {outcome}", *lines, sep="\n    ", flush=True)
        manager.stop()
    for outcome in (UNTOUCHED, WITH_FLAG, REFUSED):
        share = counts[outcome] / len(projects)
        print(f"{outcome}: {counts[outcome]} of {len(projects)} ({share:.0%})")


def _make_edges(manager: InMemoryManager) -> None:
    state = manager.state
    nodes = {
        key: replace(node, spec=replace(node.spec, edge=True)) for key, node in state.nodes.items()
    }
    manager.state = replace(state, nodes=nodes)


def _survey(client: Client, directory: Path, program: str | None) -> tuple[str, list[str]]:
    """Returns the project's outcome, with its errors or its differences from Docker Compose."""
    environment = {"HOME": "/home/alice", "PWD": str(directory)}
    errors: list[str] = []
    for outcome in (UNTOUCHED, WITH_FLAG):
        try:
            project = reading.load(directory=directory, environment=environment)
            converted = deploy.convert_for(
                client, project, without_docker_socket=outcome == WITH_FLAG
            )
            converted.raise_for_errors()
            _dry_run(client, converted, project)
        except WarrenError as error:
            errors = str(error).splitlines()
            continue
        if not program:
            return outcome, []
        command = (program, "config", "--format", "json")
        ran = subprocess.run(
            command, cwd=directory, env=environment, capture_output=True, check=True
        )
        return outcome, list(_differences(json.loads(ran.stdout.replace(b"$$", b"$")), converted))
    return REFUSED, errors


def _dry_run(client: Client, converted: ConvertedProject, project: Project) -> None:
    external = {
        names.resource_name(project, key, each)
        for key, each in project.volumes.items()
        if each.get("external")
    }
    sections = converted.sections_with_defaults
    services = [builds.split(each)[0] for each in sections["services"]]
    # The user creates an external volume beforehand, as in Docker.
    volumes = [*sections["volumes"], *({"name": name, "shared": True} for name in external)]
    sections = {**sections, "services": services, "volumes": volumes}
    declaration = declarations.parse(sections, declaration_files.read)
    ownership = declarations.Ownership(owner=converted.name, prune=True)
    client.apply_declaration(declaration, ownership, dry_run=True)


def _differences(config: Mapping[str, Any], converted: ConvertedProject) -> Iterator[str]:
    """Yields what the containers lack or have differently. A note can explain a difference."""
    containers = {}
    for service in converted.sections["services"]:
        containers[service["name"]] = service
        for sidecar in service.get("sidecars", ()):
            name = names.label(f"{converted.name}-{sidecar['name']}")
            containers[name] = {"ports": service.get("ports", ()), **sidecar}
    for key, compose in config["services"].items():
        found = containers.get(names.label(f"{converted.name}-{key}"))
        if found is None:
            yield f"{key}: left out"
            continue
        expected, actual = _of_compose(compose), _of_warren(found)
        for name, value in expected.items():
            if isinstance(value, set) and (missing := value - actual[name]):
                yield f"{key}: lacks {name} {sorted(missing)}"
            elif not isinstance(value, set) and value != actual[name]:
                yield f"{key}: {name} is {actual[name]} instead of {value}"


def _of_compose(service: Mapping[str, Any]) -> dict[str, Any]:
    entrypoint, command = service.get("entrypoint"), service.get("command") or []
    check = service.get("healthcheck") or {}
    kind, *words = ["NONE"] if check.get("disable") else check.get("test") or ["NONE"]
    variables = service.get("environment") or {}
    return {
        **({"image": service["image"]} if "image" in service else {}),
        "entrypoint": command if entrypoint == [] else entrypoint or [],
        "command": [] if entrypoint == [] else command,
        "variables": {each for each in variables.items() if each[1] is not None},
        "user": service.get("user", ""),
        "ports": {
            (int(port["published"].partition("-")[0]), port["target"], port["protocol"])
            for port in service.get("ports", ())
            if port.get("published")
        },
        "mounts": {each["target"].rstrip("/") for each in service.get("volumes", ())},
        "check": ["/bin/sh", "-c", *words] if kind == "CMD-SHELL" else words,
    }


def _of_warren(container: Mapping[str, Any]) -> dict[str, Any]:
    attached = (each for key in ("mounts", "configs", "secrets") for each in container.get(key, ()))
    targets = {Path("/run/secrets", each.get("target") or each["name"]) for each in attached}
    return {
        "image": container["image"],
        "entrypoint": container.get("command", []),
        "command": container.get("args", []),
        "variables": set(container.get("env", {}).items()),
        "user": container.get("user", ""),
        "ports": {
            (port["published"] + target - port["target"], target, port.get("protocol", "tcp"))
            for port in container.get("ports", ())
            if "published" in port
            for target in range(port["target"], port.get("target_end", port["target"]) + 1)
        },
        "mounts": {str(each) for target in targets for each in (target, *target.parents)},
        "check": container.get("health", {}).get("exec", {}).get("command", []),
    }


if __name__ == "__main__":
    main()
