"""Provides the CLI, the modules and the REST API of an in-memory manager, and each kind."""

import io

import pytest
from warren.client import connect
from warren.model import kinds
from warren.model.custom_resources import CustomResourceDefinitionSpec

from tests.harness.in_memory.fixtures import config_dir, endpoint, manager, start_manager
from tests.kinds.examples import FILES, Objects
from tests.modules.conftest import call, environment, playbook, settings, warm
from tests.terraform.conftest import gateway
from tests.unit.cli.command import warren

__all__ = [
    "call",
    "config_dir",
    "endpoint",
    "environment",
    "gateway",
    "manager",
    "playbook",
    "settings",
    "start_manager",
    "warm",
    "warren",
]


@pytest.fixture
def client(endpoint, tmp_path, monkeypatch):
    """Returns a client of a cluster that defines the custom kind `site`."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO()))
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)
    with connect(endpoints=[endpoint]) as client:
        client.apply_custom_resource_definition(CustomResourceDefinitionSpec(name="site"), ())
        yield client


@pytest.fixture(params=kinds.KINDS, ids=lambda kind: kind.name)
def kind(request):
    return request.param


@pytest.fixture
def objects(kind, client, manager):
    """Returns the kind's objects, of which `one` exists."""
    found = Objects(kind, client, manager)
    found.create("one")
    return found
