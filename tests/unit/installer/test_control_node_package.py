"""Tests that the package `warren-ansible` stays in step with the agent and the collection."""

import tomllib
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parents[3]


def test_it_depends_on_what_the_client_and_the_collection_need() -> None:
    own, agent = (
        set(tomllib.loads((ROOT / name).read_text())["project"]["dependencies"])
        for name in ("pyproject.toml", "agent/pyproject.toml")
    )
    ansible = yaml.safe_load((ROOT / "meta/runtime.yml").read_text())["requires_ansible"]
    more = {f"ansible-core{ansible}", "ansible-runner>=2.4,<3", "pip", "cryptography<51"}

    assert own == agent | more
