"""Follows docs/operate/backup.md with an application that has volumes and a pushed image.

m1 has the system runtime, and w1 the portable one. The tests share the hosts and run in order. They
run the commands that the playbooks print, in a directory of the user's and with relative paths.
"""

import os
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

import pytest
import yaml
from warren.core.placement.condition_filters import is_starting
from warren.model.errors import WarrenError

from tests.contract.support.image_blobs import Blobs
from tests.harness import ROOT
from tests.harness.cluster import PASSPHRASE, Cluster
from tests.harness.commands import changed_hosts
from tests.harness.fleet import fleets
from tests.harness.waiting import wait_until

CLUSTER = Cluster(
    name="restore", managers=("m1",), workers=("w1",), other_releases={"w1": "foreign"}
)
HOME = CLUSTER.directory
CONTENT = {"m1": "/var/lib/containerd", "w1": "/var/lib/warren-containerd"}
VOLUMES = "/var/lib/warren-volumes"
SERVICES = {"db": "m1", "files": "w1"}
"""Each service has a volume of the same name on this node."""
PLAYBOOK = "ansible-playbook -i inventory warren.core."
RESTORE = f"{PLAYBOOK}restore -e warren_restore_archive=backups/cluster.backup"
RESET = f"{PLAYBOOK}reset -e warren_reset_confirm=yes"
WARREN = f"warren --context {CLUSTER.name}"
BLOBS = Blobs()
IMAGE = BLOBS.manifest(
    {"busybox": Path(str(shutil.which("busybox"))).read_bytes()},
    config={"Cmd": ["/busybox", "sh", "-c", "trap exit TERM; /busybox sleep 99999 & wait"]},
)


@pytest.fixture(scope="module", autouse=True)
def application() -> Iterator[None]:
    """Deploys the application, writes a row to each volume, and backs everything up."""
    with CLUSTER.bare():
        CLUSTER.set_variables({"warren_bundle": "bundle"})
        (HOME / "bundle").symlink_to(ROOT / "bundle")
        (HOME / "backups").mkdir()
        shell(f"{PLAYBOOK}site")
        deploy()
        for name in SERVICES:
            shell(f"{WARREN} exec -n {name} -- /busybox sh -c 'echo row of {name} > /d/rows'")
            shell(f"{PLAYBOOK}backup_volume -e volume_name={name} -e volume_dest=backups")
        shell(f"{WARREN} cluster backup -o backups/cluster.backup")
        yield


def test_a_task_waits_while_its_disk_is_not_mounted() -> None:
    root = fleets.existing(CLUSTER.name).host("w1").root
    CLUSTER.fleet("stop", "w1")
    (root / VOLUMES[1:]).rename(root / "unmounted")
    CLUSTER.fleet("start", "w1")

    wait_for_data("files")
    CLUSTER.ssh("w1", f"mkdir -p {VOLUMES} && mv /unmounted/files.* {VOLUMES}")

    assert rows("files") == "row of files"


def test_a_worker_does_not_start_if_the_mount_of_its_volumes_fails() -> None:
    def worker_after_a_reboot() -> str:
        CLUSTER.fleet("stop", "w1")
        CLUSTER.fleet("start", "w1")
        return CLUSTER.ssh("w1", "systemctl start warren-worker && echo started || echo refused")

    # systemd in a container ignores an entry for a missing device.
    CLUSTER.ssh("w1", f"echo 'tmpfs {VOLUMES} tmpfs nofail,size=invalid' >> /etc/fstab")
    without = worker_after_a_reboot()
    CLUSTER.ssh("w1", "sed -i '$d' /etc/fstab")

    assert (without, worker_after_a_reboot()) == ("refused", "started")
    assert rows("files") == "row of files"


def test_reset_hosts_give_back_images_and_the_volumes_of_a_backup_older_than_a_move() -> None:
    with CLUSTER.client() as client:  # The previous test has rebooted w1.
        wait_until(lambda: not is_starting(client.get_node("w1").node), seconds=60)
    shell(f"{WARREN} volume move db w1")
    shell(f"{WARREN} exec -n db -- /busybox sh -c 'echo row after the move >> /d/rows'")
    wait_until(lambda: "db." not in CLUSTER.ssh("m1", f"ls {VOLUMES}"), seconds=120)
    shell(RESET)
    shell(RESET)
    kept = hosts_with_image()

    predicted = missing(shell(f"{RESTORE} --check"))
    remaining = missing(shell(RESTORE))

    assert kept == ["m1", "w1"]
    assert list(remaining) == ["the data of volume db on m1"]
    assert predicted == remaining
    assert rows("files") == "row of files"
    wait_for_data("db")

    ways = remaining["the data of volume db on m1"]
    shell(next(command for way, command in ways.items() if way.startswith("use the copy")))

    assert rows("db") == "row of db\nrow after the move"


def test_new_hosts_serve_nothing_until_the_printed_commands_have_run() -> None:
    for host in CLUSTER.hosts:
        CLUSTER.destroy_host(host)
    CLUSTER.boot(*CLUSTER.hosts)
    (HOME / "passphrase").write_text(f"{PASSPHRASE}\n")
    from_file = f"env -u WARREN_BACKUP_PASSPHRASE {RESTORE} -e warren_backup_passphrase_file="

    predicted = missing(shell(f"{RESTORE} --check"))
    remaining = missing(shell(f"{from_file}passphrase"))

    assert predicted == remaining
    db, files, image = remaining.values()
    shell(image["push it"].replace("SOURCE", "app.tar"))
    for name, ways in (("db", db), ("files", files)):
        wait_for_data(name)
        shell(ways["restore a backup"].replace("FILE", backup_of(name)))
        assert rows(name) == f"row of {name}"

    again = shell(RESTORE)

    assert missing(again) == {}
    assert not any(changed_hosts(again).values())


def test_the_volume_of_a_replaced_node_waits_for_its_backup() -> None:
    CLUSTER.destroy_host("w1")
    CLUSTER.boot("w1")
    with CLUSTER.client() as client:
        wait_until(lambda: client.get_node("w1").node.status.state.value == "down", seconds=180)

    output = shell(f"{PLAYBOOK}replace_node --limit w1 -e replace_volumes=yes")

    assert "volume files is on w1, which has left the cluster" in " ".join(output.split())
    wait_for_data("files")

    archive = backup_of("files")
    shell(f"{PLAYBOOK}restore_volume -e volume_name=files -e volume_archive={archive}")

    assert rows("files") == "row of files"


def test_a_reset_says_that_an_unreachable_cluster_keeps_the_node() -> None:
    CLUSTER.fleet("stop", "m1")
    output = shell(f"{RESET} --limit w1")
    CLUSTER.fleet("start", "m1")

    assert "w1 may still be a node of the cluster" in " ".join(output.split())


def test_a_reset_deletes_the_images_on_request_also_after_an_earlier_reset() -> None:
    kept = hosts_with_image()

    shell(f"{RESET} -e warren_reset_images=yes")

    assert kept == ["m1", "w1"]
    assert CLUSTER.ssh("m1", "ctr --namespace warren images ls --quiet") == ""
    assert CLUSTER.ssh("w1", "ls -d /var/lib/warren*") == VOLUMES


def deploy() -> None:
    BLOBS.write_archive(HOME / "app.tar", IMAGE)
    declaration = {
        "volumes": {name: {"node": node} for name, node in SERVICES.items()},
        "services": {
            name: {"image": "app:1", "mounts": [{"source": name, "target": "/d"}]}
            for name in SERVICES
        },
    }
    (HOME / "app.yml").write_text(yaml.safe_dump(declaration))
    shell(f"{WARREN} image push app.tar --name app:1")
    shell(f"{PLAYBOOK}deploy_service -e deploy_src=app.yml")


def shell(command: str) -> str:
    """Runs a command that must succeed in the user's directory, and returns its output."""
    settings = {
        "ANSIBLE_CONFIG": str(ROOT / "ansible.cfg"),
        "ANSIBLE_NOCOLOR": "1",
        "WARREN_BACKUP_PASSPHRASE": PASSPHRASE,
    }
    done = subprocess.run(
        shlex.split(command),
        cwd=HOME,
        env=os.environ | settings,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=1200,
    )
    with (HOME / "commands.log").open("a") as log:
        log.write(f"$ {command}\n{done.stdout}{done.stderr}\n")
    assert done.returncode == 0, done.stdout[-5000:] + done.stderr
    return done.stdout


def missing(output: str) -> dict[str, dict[str, str]]:
    """Returns the commands for each item of the list that restore.yml ends with."""
    last_task = output.rpartition("TASK [")[2].partition("PLAY RECAP")[0]
    text = yaml.safe_load(last_task.partition("=>")[2])["msg"]
    assert text.startswith(("Missing: ", "Nothing is missing."))
    items = (item.splitlines() for item in text.split("Missing: ")[1:])
    return {item: dict(way.strip().split(": ", 1) for way in ways) for item, *ways in items}


def wait_for_data(name: str) -> None:
    """Waits until the service says that it waits for its volume, and checks that nothing runs."""
    with CLUSTER.client() as client:
        wait_until(lambda: "start empty" in client.get_service(name).status.reason, seconds=120)
        assert client.get_service(name).status.running == 0


def rows(name: str) -> str:
    def runs() -> bool:
        # Just after a reboot, the status is still that of the task from before.
        with suppress(WarrenError), CLUSTER.client() as client:
            done = client.execute(name, ("/busybox", "true"), timeout=timedelta(seconds=30))
            return done.exit_code == 0 and client.get_service(name).status.converged
        return False

    wait_until(runs, seconds=120)
    return shell(f"{WARREN} exec -n {name} -- /busybox cat /d/rows").strip()


def backup_of(name: str) -> str:
    return str(next(HOME.glob(f"backups/*{name}-*.volume")).relative_to(HOME))


def hosts_with_image() -> list[str]:
    """Returns the hosts whose content store has every blob of the image."""
    wanted = {blob.digest.removeprefix("sha256:") for blob in IMAGE.blobs}
    listing = "ls {}/io.containerd.content.v1.content/blobs/sha256 || true"
    found = {host: CLUSTER.ssh(host, listing.format(root)) for host, root in CONTENT.items()}
    return [host for host, names in found.items() if wanted <= set(names.split())]
