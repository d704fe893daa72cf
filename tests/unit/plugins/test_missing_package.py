"""Tests the error of a module whose Python has no compatible `warren` package."""

import sys
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils import imports
from warren.api import packages

AGENT = Path(__file__).resolve().parents[3] / "agent"


def test_no_error_if_all_imports_succeed() -> None:
    assert imports.problem() == ""


def test_a_missing_package_is_reported_with_install_instructions() -> None:
    said = imports.advice(ModuleNotFoundError("No module named 'warren'", name="warren"))

    assert "Failed to import the required Python library (warren-cluster)" in said
    assert f"{sys.executable} -m pip install {AGENT}" in said


def test_a_copied_module_names_only_the_directory(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(imports, "__file__", "/tmp/payload.zip/a/b/plugins/module_utils/imports.py")

    assert imports.sources() == "./agent in the collection's directory"


def test_an_outdated_package_must_be_reinstalled() -> None:
    error = ImportError("cannot import name 'jobs' from 'warren.client'", name="warren.client")

    assert imports.advice(error) == (
        "the Python package warren is incompatible with this collection (cannot import name "
        f"'jobs' from 'warren.client'): run {sys.executable} -m pip uninstall -y warren && "
        f"{sys.executable} -m pip install {AGENT}"
    )


def test_a_dependency_error_of_the_package_is_passed_on() -> None:
    with pytest.raises(ImportError) as refusal:
        packages.require({"grpcio": "1.0", "protobuf": "7.99"})

    assert imports.advice(refusal.value) == str(refusal.value)


def test_an_outdated_agent_on_a_node_must_be_upgraded(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(imports.sys, "prefix", "/opt/warren/venv-1")

    assert imports.advice(ImportError("no jobs")) == (
        "the agent on this host is incompatible with this collection (no jobs): run site.yml, "
        "after bundle.yml if hosts install from a bundle"
    )
