"""Runs the modules for backups and recovery on a host that has the agent of an earlier release."""

from pathlib import Path

import pytest

from tests.modules.conftest import task
from tests.unit.released import managers


@pytest.mark.parametrize("release", ["4087e76", "fde201a"])
def test_a_cluster_is_backed_up_and_recovered_before_its_upgrade(release, play, tmp_path_factory):
    host, dest = tmp_path_factory.mktemp("host"), tmp_path_factory.mktemp("backups")
    on_host = {"vars": {"ansible_python_interpreter": str(host / "python")}}
    config = {"config": str(host / "warren.toml")}
    stored = {"dest": str(dest), "passphrase": "correct horse battery", "keep": 1}
    volume = {"name": "db", "node": "m1", "directory": "db.1", "services": []}
    volume |= {"cluster": "demo", "cluster_id": "c1"}
    (host / "volumes_dir" / "db.1").mkdir(parents=True)
    (host / "volumes_dir" / "db.1" / "rows").write_text("1")
    alone = {**config, "state": "alone", "removed": ["id9"]}
    aside = {**config, "state": "set_aside"}

    with managers.running(release, host) as manager:
        backups = play(
            task("warren_backup", {**stored, "endpoints": [manager.endpoint]}, **on_host),
            task(
                "warren_volume_backup",
                {**stored, **config, "volume": volume, "quiesce": "none"},
                **on_host,
            ),
        ).results
    *recoveries, without_log = play(
        *(
            task("warren_recovery", options, check=check, **on_host)
            for options in (alone, aside)
            for check in (True, False, True)
        ),
        task("warren_recovery", alone, check=True, **on_host),
    ).results

    assert [each for each in backups + recoveries if each.get("failed")] == []
    assert {Path(each["file"]) for each in backups} == set(dest.iterdir())
    assert [each["changed"] for each in recoveries] == [True, True, False] * 2
    assert without_log["msg"] == "m1 has no log to recover from"
