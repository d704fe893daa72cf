"""Tests handwritten services: numbers that YAML misreads, manifests by name, and first check
runs.
"""

from pathlib import Path

from warren.model.secrets import SecretReference
from warren.model.services import ServiceSpec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, Play, task

TYPED = """
image: web:1
env: {UMASK: 022, ZIP: 01234, AT: 22:22, HEX: 0x1F, VERSION: 1.10, DAY: 2026-01-02, N: 7}
user: 33:33
replicas: 010
"""


def typed(name: str) -> ServiceSpec:
    return ServiceSpec(
        name=name,
        image="web:1",
        env={
            "UMASK": "022",
            "ZIP": "01234",
            "AT": "22:22",
            "HEX": "0x1F",
            "VERSION": "1.10",
            "DAY": "2026-01-02",
            "N": "7",
        },
        user="33:33",
        replicas=10,
    )


def test_numbers_in_a_variables_file_are_taken_as_they_were_typed(
    playbook: Play, manager: InMemoryManager, tmp_path: Path
) -> None:
    file = tmp_path / "web.yml"
    indented = TYPED.replace("\n", "\n    ")
    file.write_text(f"services:\n  web:{indented}\nx-note: mine\n")

    played = playbook("deploy-service.yml", "-e", f"@{file}", "-e", "deploy_wait=false")

    assert played.code == 0, played.output
    assert manager.state.services["web"].spec == typed("web")


def test_manifests_may_be_given_by_name_or_as_text(call: Call, manager: InMemoryManager) -> None:
    call(
        task("warren_apply", {"services": {"web": {"image": "web:1"}}, "wait": False}),
        task("warren_apply", {"services": f"name: text{TYPED}", "wait": False}),
        task("warren_apply", {"services": [{"name": "web", "replicas": 4}], "wait": False}),
        task("warren_apply", {"services": {"web": {"health": {}}}, "wait": False}),
    )

    assert manager.state.services["web"].spec == ServiceSpec(name="web", image="web:1", replicas=4)
    assert manager.state.services["text"].spec == typed("text")


def test_the_first_check_of_a_stack_warns_about_missing_objects(play: Play) -> None:
    played = play(
        task("warren_secret", {"name": "db", "value": "marker-db"}, check=True),
        task(
            "warren_service",
            {"name": "web", "image": "web:1", "secrets": [{"name": "db"}]},
            check=True,
        ),
    )

    assert played.code == 0, played.output
    assert "service web: secret db does not exist yet" in played.output
    assert played.results[1]["service"]["secrets"][0]["name"] == SecretReference(name="db").name
