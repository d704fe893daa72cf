"""Tests `export_to`, `from` and `delay` in warren_secret, warren_config and warren_apply."""

from collections.abc import Callable
from pathlib import Path

from tests.harness.in_memory.manager import InMemoryManager
from tests.harness.in_memory.peering import peer
from tests.modules.conftest import Play, task


def test_a_secret_and_a_config_are_exported_and_imported(
    play: Play,
    manager: InMemoryManager,
    start_manager: Callable[..., InMemoryManager],
    tmp_path: Path,
) -> None:
    west = start_manager("west-id")
    peer(west, manager)
    in_west = {"endpoints": [west.listen_unix(tmp_path / "w")], "export_to": ["east"]}
    imported = {"name": "db", "from": "west", "delay": "10m"}
    web = {"name": "web", "image": "web:1", "secrets": [{"name": "db"}]}

    played = play(
        task("warren_secret", imported, check=True, diff=True),
        task("warren_config", imported),
        task("warren_config", {"name": "db", "content": "text", **in_west}),
        task("warren_secret", {"name": "db", "value": "marker-41c9", **in_west}),
        task("warren_apply", {"secrets": [imported], "services": [web]}),
        task("warren_secret", imported),
        task("warren_secret_info", {"name": "db"}),
        task("warren_secret", {"name": "db", "from": ""}, diff=True),
    )

    results = played.results
    changes = [each["changed"] for each in results]
    assert changes == [True, True, True, True, True, False, False, True], played.output
    assert results[0]["diff"]["after"] == "name: db\nfrom: west\ndelay: 10m\n"
    assert "config db: west does not export it to this cluster" in played.output
    assert results[6]["secrets"][0]["import"]["state"] == "current"
    assert results[7]["diff"]["before"] == "from: west\ndelay: 10m\n"
    assert manager.state.configs["db"].newest.data == b"text"
    assert manager.state.secrets["db"].newest_number == 1
