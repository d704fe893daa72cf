"""Runs the example of docs/reference/grpc.md against the in-memory manager."""

import re
import shlex
from dataclasses import replace
from pathlib import Path

import pytest
from warren.api.methods import METHODS
from warren.cli.main import main
from warren.client import contexts, issuing
from warren.model.services import ServiceSpec

from tests.harness.in_memory.manager import InMemoryManager
from tools import grpc_reference

PAGE = grpc_reference.PAGE.read_text()
BLOCKS = dict(re.findall(r"^```(\w+)\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL))


def test_the_example_lists_the_services_with_the_issued_credential(
    manager: InMemoryManager,
    endpoint: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    manager.put(ServiceSpec(name="db", image="postgres:17", replicas=1))
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("WARREN_ENDPOINTS", endpoint)
    assert main(shlex.split(BLOCKS["sh"])[1:]) == 0
    file = Path("reporter.yml")
    issuing.write(file, replace(contexts.read(file), endpoints=(manager.listen_tls(),)))
    capsys.readouterr()

    exec(BLOCKS["python"], {})

    assert capsys.readouterr().out == "db 1/1\n"


def test_the_page_has_one_row_for_each_method() -> None:
    rows = re.findall(r"^\| `(\w+)`", PAGE.partition(grpc_reference.MARKER)[2], re.MULTILINE)

    assert sorted(rows) == sorted(method.name for method in METHODS)
