"""Tests what `warren playbook` passes to Ansible, and what `warren examples` copies."""

import os
from collections.abc import Mapping
from pathlib import Path

import pytest
from warren.cli.main import main
from warren.client import contexts


class Executed(Exception):
    """Carries the command that would have replaced the process."""


@pytest.fixture(autouse=True)
def work(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def execute(_program: str, words: list[str], environment: Mapping[str, str]) -> None:
        raise Executed(" ".join(words[1:]), environment.get("WARREN_CONTEXT", ""))

    for name in ("WARREN_CONTEXT", "WARREN_ENDPOINTS", "ANSIBLE_INVENTORY"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("WARREN_CONFIG_DIR", str(tmp_path))
    monkeypatch.setattr(os, "execve", execute)
    monkeypatch.chdir(tmp_path)
    for name, cluster in (("shop", "shop"), ("ci", "shop"), ("lab", "lab"), ("bare", "bare")):
        pems = {"ca_cert": "-", "client_cert": "-", "client_key": "-"}
        contexts.save(name, contexts.Context(cluster=cluster, endpoints=("m1:7443",), **pems))
    for name in ("shop", "lab", "warren"):
        Path("inventories", name).mkdir(parents=True)
    contexts.use("shop")
    Path("mine.yml").touch()


@pytest.mark.parametrize(
    ("words", "expected", "context"),
    [
        ("playbook upgrade-os -l w1 -C", "-i ./shop warren.core.upgrade_os -l w1 -C", ""),
        ("playbook upgrade-os.yml", "-i ./shop warren.core.upgrade_os", ""),
        ("playbook mine.yml --help", "-i ./shop mine.yml --help", ""),
        ("playbook site -C --context lab -D", "-i ./lab warren.core.site -C -D", "lab"),
        ("--context ci playbook site", "-i ./shop warren.core.site", "ci"),
        ("playbook site --context bare", "warren.core.site", "bare"),
        ("playbook site -i other", "warren.core.site -i other", ""),
        ("playbook site -vi other", "warren.core.site -vi other", ""),
        ("playbook site --inventory=other", "warren.core.site --inventory=other", ""),
        ("playbook reset -e warren_context=lab", "warren.core.reset -e warren_context=lab", ""),
    ],
)
def test_adds_only_the_inventory_of_the_selected_cluster(
    words: str, expected: str, context: str, tmp_path: Path
) -> None:
    with pytest.raises(Executed) as executed:
        main(words.split())

    assert executed.value.args == (expected.replace("./", f"{tmp_path}/inventories/"), context)


@pytest.mark.parametrize(("name", "expected"), [("deploy-service", "0"), ("mine.yml", None)])
def test_only_a_users_playbook_warns_that_it_has_no_hosts(name, expected, monkeypatch) -> None:
    environment = {}
    monkeypatch.delenv("ANSIBLE_LOCALHOST_WARNING", raising=False)
    monkeypatch.setattr(os, "execve", lambda _program, _words, given: environment.update(given))

    main(["playbook", name])

    assert environment.get("ANSIBLE_LOCALHOST_WARNING") == expected


def test_an_unknown_playbook_lists_the_known_ones(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["playbook", "deploy"]) == 1

    assert ", deploy-service, " in capsys.readouterr().err


def test_copying_the_examples_again_keeps_edits() -> None:
    assert main(["examples", "new"]) == 0
    Path("new/examples/web.yml").write_text("mine")
    Path("new/examples/shop.yml").unlink()

    assert main(["examples", "new"]) == 0

    assert Path("new/examples/web.yml").read_text() == "mine"
    assert Path("new/examples/shop.yml").exists()
