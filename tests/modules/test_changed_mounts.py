"""Tests that the modules warn about a change of mounts that leaves a volume's data behind."""

from pathlib import Path

from tests.modules.conftest import Call, task

DATA = {"source": "data", "target": "/data"}
SERVICE = {"name": "db", "image": "db:1", "stateful": True, "wait": False}


def test_every_module_that_applies_a_service_warns(call: Call, tmp_path: Path) -> None:
    per_slot = {**SERVICE, "mounts": [{**DATA, "per_slot": True}]}
    declared = {key: value for key, value in per_slot.items() if key != "wait"}
    for name in ("old", "new"):
        service = f"{{image: db:1, volumes: ['{name}:/data']}}"
        text = f"{{name: shop, services: {{db: {service}}}, volumes: {{{name}: {{}}}}}}"
        (tmp_path / f"{name}.yml").write_text(text)
    renamed = {"src": [str(tmp_path / "new.yml")], "wait": False}

    played = call(
        task("warren_volume", {"name": "data"}),
        task("warren_service", {**SERVICE, "mounts": [DATA], "wait": True}),
        task("warren_compose", {"src": [str(tmp_path / "old.yml")]}),
        task("warren_service", per_slot, check=True),
        task("warren_apply", {"services": [declared]}, check=True),
        task("warren_compose", renamed, check=True),
        task("warren_service", per_slot),
        task("warren_compose", renamed),
    )

    warned = ["is left behind" in str(each.get("warnings")) for each in played.results[3:]]
    assert warned == [True] * 5
