from pathlib import Path

import pytest
import yaml
from warren.installer import inventories, inventory_text
from warren.installer.plans import EDGES, WORKERS, Additions

GROUPS = {WORKERS: {"no": {"ansible_host": "1:2::3"}}, EDGES: {"no": None}}
BEFORE = """\
# Mine.
warren_workers:
    hosts:
        a:   # first
# A comment in the middle.
            secret: !vault |
                abc
"""
AFTER = """\

    # Shared.
    vars: {x: 1}"""


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_hosts_are_added_without_changing_a_line(newline: str) -> None:
    text = (BEFORE + AFTER).replace("\n", newline)

    edited = inventory_text.with_hosts(text, GROUPS)

    assert edited == (
        f"{BEFORE}        'no':\n          ansible_host: 1:2::3\n{AFTER}\n\n"
        "# Ingress nodes serve routes on ports 80 and 443. Point your DNS records at them.\n"
        "warren_edges:\n  hosts:\n    'no':\n"
    ).replace("\n", newline)


@pytest.mark.parametrize(
    "text",
    [
        "warren_workers: {hosts: {a: {}}}\n",
        "warren_workers:\n  children:\n    web:\n",
        "warren_workers:\n  hosts:\n",
        "warren_workers:\n  hosts: &all\n    a:\nwarren_managers:\n  hosts: *all\n",
        "$ANSIBLE_VAULT;1.1;AES256\n6162\n",
    ],
)
def test_a_file_that_cannot_be_extended_gets_a_neighbor(text: str, tmp_path: Path) -> None:
    (tmp_path / "hosts.yml").write_text(text)

    edits = inventories.edits(tmp_path, Additions(groups=GROUPS, variables={}))

    assert {path.name: yaml.safe_load(new) for path, new in edits.items()} == {
        "hosts-2.yml": {group: {"hosts": hosts} for group, hosts in GROUPS.items()}
    }


def test_variables_do_not_hide_a_directory_of_the_same_name(tmp_path: Path) -> None:
    (tmp_path / "group_vars/all").mkdir(parents=True)

    edits = inventories.edits(tmp_path, Additions(groups={}, variables={"a": "x\ny\n"}))

    assert {path.name: yaml.safe_load(new) for path, new in edits.items()} == {
        "hosts.yml": {"all": {"vars": {"a": "x\ny\n"}}}
    }


def test_writing_keeps_the_link_and_the_mode_of_a_file(tmp_path: Path) -> None:
    (tmp_path / "group_vars").mkdir()
    real = tmp_path / ".shared.yml"
    real.write_text("a: 1  # mine")
    real.chmod(0o640)
    (tmp_path / "group_vars/all.yml").symlink_to(real)

    inventories.write(inventories.edits(tmp_path, Additions(groups={}, variables={"b": 2})))

    assert (real.read_text(), real.stat().st_mode & 0o777) == ("a: 1  # mine\n\nb: 2\n", 0o640)
