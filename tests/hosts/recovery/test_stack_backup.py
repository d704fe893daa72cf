"""Backs up and restores a Compose project through the CLI.

PostgreSQL keeps its data in the volume for its image's VOLUME on m1, and a service with a built
image has a named volume on w1. The tests share the hosts and run in order.
"""

import shutil
from collections.abc import Iterator

import pytest
import yaml

from tests.harness.cluster import Cluster
from tests.harness.commands import run
from tests.harness.waiting import wait_until

CLUSTER = Cluster(name="stacks", managers=("m1",), workers=("w1",))
BACKUPS = CLUSTER.directory / "backups"
FILE = CLUSTER.directory / "compose.yaml"
INVENTORY = ("--inventory", CLUSTER.inventory)
DOCKERFILE = """FROM scratch
COPY busybox /bin/
CMD ["/bin/busybox", "sh", "-c", "trap exit TERM; /bin/busybox sleep 99999 & wait"]
"""
SAVED = ("saved", "saved")


@pytest.fixture(scope="module", autouse=True)
def application() -> Iterator[None]:
    with CLUSTER.installed():
        image = run("tests/harness/images/postgres/build.sh", CLUSTER.registry, "official")
        services = {
            "db": {
                "image": image.stdout.strip(),
                "healthcheck": {"test": ["CMD", "pg_isready", "-q"], "interval": "2s"},
                "deploy": {"placement": {"constraints": ["node.hostname == m1"]}},
            },
            "web": {
                "build": "web",
                "volumes": ["uploads:/uploads"],
                "depends_on": {"db": {"condition": "service_healthy"}},
                "deploy": {"placement": {"constraints": ["node.hostname == w1"]}},
            },
        }
        project = {"name": "shop", "services": services, "volumes": {"uploads": {}}}
        FILE.write_text(yaml.safe_dump(project))
        BACKUPS.mkdir(exist_ok=True)
        FILE.with_name("web").mkdir(exist_ok=True)
        (FILE.with_name("web") / "Dockerfile").write_text(DOCKERFILE)
        shutil.copy(str(shutil.which("busybox")), FILE.with_name("web"))
        compose("up")
        sql("CREATE TABLE notes AS SELECT 'new' AS note")
        write("saved")
        CLUSTER.warren("backup", "--stack", "shop", BACKUPS, *INVENTORY)
        yield


def test_the_volumes_on_both_nodes_are_restored() -> None:
    assert read() == SAVED
    write("spoiled")

    restore("--dry-run")
    assert read() == ("spoiled", "spoiled")
    restore()

    assert read() == SAVED
    assert [
        CLUSTER.ssh(host, "ls -A /var/lib/warren-volumes | wc -l") for host in ("m1", "w1")
    ] == ["1", "1"]


def test_a_project_is_restored_after_down_with_its_volumes() -> None:
    compose("down", "--volumes")

    output = restore()
    compose("up")

    assert "volume shop-uploads is only in the backup, and is created on w1" in output
    assert read() == SAVED
    compose("down", "--volumes")
    assert CLUSTER.warren_json("volume", "ls") == []


def test_the_playbooks_restore_over_a_fresh_deployment_and_back_up_again() -> None:
    compose("up")
    (first,) = BACKUPS.glob("shop-*.stack")

    CLUSTER.play("restore-stack.yml", stack="shop", stack_archive=first)
    CLUSTER.play("backup-stack.yml", stack="shop", stack_dest=BACKUPS, stack_keep=1)

    assert read() == SAVED
    assert not first.exists()


def test_a_project_is_restored_after_its_cluster() -> None:
    CLUSTER.warren("backup", BACKUPS / "cluster.backup", *INVENTORY)
    for host in CLUSTER.hosts:
        CLUSTER.destroy_host(host)
    CLUSTER.boot(*CLUSTER.hosts)
    CLUSTER.warren("restore", BACKUPS / "cluster.backup", *INVENTORY)
    wait_until(
        lambda: all(each["data_missing"] for each in CLUSTER.warren_json("volume", "ls")),
        seconds=60,
    )

    output = restore()
    compose("up")

    assert "shop-web cannot start yet: no node has its image" in output
    assert read() == SAVED


def compose(*words: str) -> str:
    return CLUSTER.warren("compose", "-f", FILE, *words)


def restore(*options: str) -> str:
    backup = max(BACKUPS.glob("shop-*.stack"))
    return CLUSTER.warren("restore", "--stack", "shop", backup, "--yes", *INVENTORY, *options)


def sql(statement: str) -> str:
    return CLUSTER.execute("shop-db", "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-c", statement)


def write(text: str) -> None:
    sql(f"UPDATE notes SET note = '{text}'")
    CLUSTER.in_task("shop-web", f"echo {text} > /uploads/note")


def read() -> tuple[str, str]:
    return sql("SELECT note FROM notes"), CLUSTER.in_task(
        "shop-web", "/bin/busybox cat /uploads/note"
    )
