"""Tests that the check of docs/internals/design/deletion.md covers roles, playbooks and plugins."""

from pathlib import Path

import pytest

from tools import deletions


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("roles/a/tasks/main.yml", "- file:\n    state: absent\n"),
        ("roles/a/tasks/main.yml", "- warren_files:\n    absent: [/a]\n"),
        ("roles/a/templates/a.service.j2", "RuntimeDirectory=a\n"),
        ("playbooks/a.yml", "- command: rm -r /a\n"),
        ("playbooks/a.yml", "- file: {path: /a, state: absent}\n"),
        ("plugins/modules/a.py:main", "def main():\n    shutil.rmtree('/a')\n"),
    ],
)
def test_a_deletion_must_be_listed(tmp_path: Path, name: str, text: str) -> None:
    page, path = tmp_path / deletions.PAGE, tmp_path / name.partition(":")[0]
    for each, content in ((page, ""), (path, text)):
        each.parent.mkdir(parents=True)
        each.write_text(content)

    before = list(deletions.unlisted(tmp_path))
    page.write_text(f"`{name}`")

    assert before == [f"{name} deletes data: list it with its evidence in {deletions.PAGE}"]
    assert list(deletions.unlisted(tmp_path)) == []
