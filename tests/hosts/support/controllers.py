"""Runs the example controllers on this machine, against the cluster."""

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from pathlib import Path
from unittest import mock

from warren.client import Client, connect, contexts, declaration_files, issuing
from warren.model import declarations, json_objects
from warren.model.accesses import AccessRole
from warren.model.custom_resources import CustomResourceSpec
from warren.model.declarations import Declaration, Ownership

from tests.harness import ROOT
from tests.harness.shared import FLEET, REGISTRY
from tests.harness.waiting import wait_until

EXAMPLES = ROOT / "examples/controllers"
SDK_EXAMPLE = (sys.executable, str(EXAMPLES / "website_controller.py"))
KIND = "website"
USER = "website-controller"


@contextmanager
def installed(directory: Path) -> Iterator[dict[str, str]]:
    """Defines the example kind, and yields the environment of its controller, a deployer."""
    sections = declaration_files.sections_of([str(EXAMPLES / "website.yml")])
    with connect(context=FLEET) as client:
        client.apply_declaration(declarations.parse(sections, declaration_files.read))
        context = issuing.issue(
            client, USER, role=AccessRole.DEPLOYER, valid=timedelta(hours=1), controls=[KIND]
        )
        with mock.patch.dict(os.environ, WARREN_CONFIG_DIR=str(directory), WARREN_CONTEXT=USER):
            contexts.save(USER, context)
            environment = dict(os.environ)
        try:
            yield environment
        finally:
            for each in client.list_custom_resources(KIND):
                client.delete_custom_resource(KIND, each.spec.name, force=True)
                ownership = Ownership(owner=each.spec.key, prune=True, allow_empty=True)
                client.apply_declaration(Declaration(), ownership)
            client.delete_custom_resource_definition(KIND)
            for access in client.list_accesses():
                if access.name == USER:
                    client.revoke_access(access.id)


@contextmanager
def started(
    environment: dict[str, str], log: Path, *command: str
) -> Iterator[subprocess.Popen[bytes]]:
    """Runs a controller in the directory of its log. Pytest shows the log if the test fails."""
    with log.open("w") as file:
        process = subprocess.Popen(
            command or SDK_EXAMPLE,
            env=environment,
            cwd=log.parent,
            stdin=subprocess.DEVNULL,
            stdout=file,
            stderr=file,
        )
    try:
        yield process
    finally:
        process.terminate()
        try:
            process.wait(10)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
        print(f"{log.name}:\n{log.read_text()}")


def put(client: Client, name: str, image: str = "hello:1", replicas: int = 1) -> None:
    """Creates or changes a website."""
    spec = json_objects.encode({"image": f"{REGISTRY}/{image}", "replicas": replicas})
    client.apply_custom_resource(CustomResourceSpec(kind=KIND, name=name, spec=spec))


def wait_ready(client: Client, name: str, seconds: float = 60) -> None:
    wait_until(lambda: client.get_custom_resource(KIND, name).is_ready, seconds=seconds)


def wait_gone(client: Client, name: str, seconds: float = 60) -> None:
    def is_gone() -> bool:
        return name not in [each.spec.name for each in client.list_custom_resources(KIND)]

    wait_until(is_gone, seconds=seconds)


def services(client: Client) -> dict[str, int]:
    """Returns the replica count of each service that a website owns."""
    views = client.list_services(summary=True)
    specs = (each.service.spec for each in views)
    return {spec.name: spec.replicas for spec in specs if spec.name.startswith("site-")}
