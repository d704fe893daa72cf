"""Imports a running Docker Swarm, and moves it to Warren with the commands that the import prints.

The tests run in order on the same two hosts. The stack `shop` needs both hosts, so its pause spans
two steps. The Swarm publishes ports in host mode, because its routing mesh needs IPVS.
"""

import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.swarm.addresses import DockerAddress
from warren.swarm.docker_client import DockerClient

from tests.harness import ROOT, debs
from tests.harness.fleet import fleets
from tests.harness.waiting import wait_until
from tests.harness.web import get
from tests.hosts.swarm import swarm_hosts
from tests.hosts.swarm.swarm_hosts import FLEET, IMAGE, docker
from tests.unit.swarm import fake_engine, pages

OUT = FLEET.directory / "moving"
INVENTORY = FLEET.inventory
DATA = {"shop_data": "m1", "shop_archive": "w1", "journal": "m1"}
"""The volumes, and the hosts that have their data."""
RECORDED_NETWORK = "10.66.0."
"""The prefix of the hosts' addresses in `fake_engine.RECORDING`."""
JOURNAL = (
    'trap "busybox sleep 8; echo flushed >> /data/index.html; exit" TERM;'
    " busybox httpd -f -p 8080 -h /data & wait"
)
"""Like a database, this service still writes for a while after it has been told to stop."""


@pytest.fixture(scope="module", autouse=True)
def swarm() -> Iterator[None]:
    with FLEET.bare(), pytest.MonkeyPatch.context() as patch:
        swarm_hosts.create()
        deploy()
        prepare_control_node(patch)
        yield


def test_the_recorded_answers_give_the_same_manifests_as_the_real_api(tmp_path: Path) -> None:
    with RecordingEngine(
        DockerAddress(scheme="ssh", user="root", host=FLEET.address("m1"))
    ) as engine:
        engine.read(lambda _: None)
    fake_engine.save(FLEET.directory / fake_engine.RECORDING.name, engine.answers)

    shell("warren swarm import .")
    with fake_engine.replaying(tmp_path / "docker.sock"):
        shell(f"warren swarm import --socket {tmp_path}/docker.sock {tmp_path}/out")

    assert "shop/services.yml" in manifests(OUT)
    assert manifests(OUT) == manifests(tmp_path / "out")


def test_the_first_step_copies_a_volume_after_its_last_write() -> None:
    secrets = (OUT / "secrets.example.yml").read_text()
    shell("\n".join(re.findall(r"^ *#   ((?:umask|ssh) .*)", secrets, re.MULTILINE)))

    carry_out(1)

    assert get(FLEET.address("w1"), 8085) == "journal\nflushed\n"


def test_an_import_during_the_migration_gives_the_same_commands_and_manifests() -> None:
    before = commands(), (OUT / "shop/services.yml").read_text()

    output = shell("warren swarm import .")

    assert (commands(), (OUT / "shop/services.yml").read_text()) == before
    assert "shop_db is scaled to 0, and keeps replicas: 1" in output


def test_after_the_last_step_all_services_answer_with_their_data() -> None:
    decide("shop", "shop-archive", replicas=1)

    carry_out(2)

    m1, w1 = FLEET.address("m1"), FLEET.address("w1")
    assert get(m1, 8081).startswith("hello from shop-web")
    assert [get(m1, 8082), get(m1, 8083), get(w1, 8084)] == [
        "shop_data\n",
        "shop_archive\n",
        "uploads\n",
    ]
    wait_until(lambda: answers(m1, 9100), seconds=60)
    assert shell("warren exec shop-db.1 -- busybox cat /run/secrets/password") == "hidden"
    assert shell("warren exec shop-db.1 -- busybox stat -c %u:%a /data/index.html") == "999:600\n"
    assert " 131072 " in shell("warren exec shop-web.1 -- busybox df -k /dev/shm")


def test_a_second_copy_does_not_overwrite_the_data() -> None:
    (copy,) = pages.blocks(pages.section((OUT / "volumes.md").read_text(), "shop-data"))

    assert "is not empty" in shell(copy, succeeds=False)


@pytest.mark.parametrize("name", ["shop-migrate", "swarm-prune"])
def test_a_job_runs_only_when_it_is_asked_to(name: str) -> None:
    with FLEET.client() as client:
        assert client.get_service(name).tasks == ()

        shell(f"warren job run {name}")

        assert sorted(client.get_service(name).node_names) == ["m1", "w1"]


def test_the_steps_can_be_undone() -> None:
    plan = (OUT / "PLAN.md").read_text()

    for number in (2, 1):
        shell(pages.blocks(pages.section(plan, f"Step {number}"))[-1])
        (INVENTORY / f"step-{number}.yml").unlink()

    wait_until(lambda: answers(FLEET.address("m1"), 8082) == "shop_data\n", seconds=120)
    wait_until(lambda: answers(FLEET.address("w1"), 8084) == "uploads\n", seconds=120)


def deploy() -> None:
    """Starts the services, writes their data, and scales `shop_archive` to 0."""
    home = FLEET.root("m1") / "root"
    shutil.copy(Path(__file__).parent / "files/shop.yml", home)
    (home / "settings").write_text("currency = EUR\n")
    (home / "password").write_text("hidden")
    FLEET.ssh("w1", "mkdir /srv/uploads && echo uploads > /srv/uploads/index.html")
    docker("node update --label-add zone=north w1")
    FLEET.ssh("m1", f"REGISTRY={FLEET.registry} docker stack deploy --detach -c shop.yml shop")
    create = "service create --detach --name"
    docker(f"{create} exporter --mode global --network host -e PORT=9100 {IMAGE}")
    docker(f"{create} prune --mode global-job --entrypoint /bin/busybox {IMAGE} true")
    docker(
        f"{create} journal --constraint node.hostname==m1 --mount src=journal,dst=/data"
        " --publish target=8080,published=8085,mode=host --stop-grace-period 30s"
        f" --entrypoint /bin/busybox {IMAGE} sh -c '{JOURNAL}'"
    )
    wait_until(is_converged, seconds=180)
    for volume, host in DATA.items():
        file = f"/var/lib/docker/volumes/{volume}/_data/index.html"
        FLEET.ssh(host, f"echo {volume} > {file} && chown 999 {file} && chmod 600 {file}")
    docker("service update --detach --constraint-rm node.hostname==m1 journal")
    docker(
        "service update --detach --constraint-rm 'node.hostname == w1' --replicas 0 shop_archive"
    )
    wait_until(lambda: not docker("service ps -q shop_archive") and is_converged(), seconds=60)


def is_converged() -> bool:
    lines = docker("service ls --format '{{.Replicas}}'").splitlines()
    return all(re.fullmatch(r"(\d)/\1|.*\(2/2 completed\)", line) for line in lines)


def prepare_control_node(patch: pytest.MonkeyPatch) -> None:
    """Gives the shell what a user has: ssh access, nc and the inventory's variables."""
    programs = FLEET.directory / "bin"
    for directory in (OUT, programs):
        directory.mkdir(parents=True)
    (INVENTORY / "hosts.yml").unlink()  # The import writes the hosts.
    config = fleets.existing(FLEET.name).ssh_config
    (programs / "ssh").write_text(f'#!/bin/sh\nexec {shutil.which("ssh")} -F {config} "$@"\n')
    (programs / "ssh").chmod(0o755)
    netcat = debs.program("netcat-openbsd", FLEET.directory / "netcat", "usr/bin/nc.openbsd")
    (programs / "nc").symlink_to(netcat)
    patch.setenv("PATH", str(programs), prepend=os.pathsep)
    patch.setenv("DOCKER_HOST", f"ssh://root@{FLEET.address('m1')}")
    patch.setenv("WARREN_CONFIG_DIR", str(FLEET.directory / "config"))
    patch.delenv("ANSIBLE_CONFIG", raising=False)


def decide(stack: str, service: str, **changes: Any) -> None:
    """Edits the one undecided service of a stack."""
    path = OUT / stack / "undecided/other-services.yml"
    (manifest,) = yaml.safe_load(path.read_text())["services"]
    assert manifest["name"] == service
    path.write_text(yaml.safe_dump({"services": [manifest | changes]}))


def carry_out(number: int) -> None:
    """Runs the blocks of a step, and those in volumes.md where the step links to them."""
    step = pages.steps((OUT / "PLAN.md").read_text())[number - 1]
    volumes = (OUT / "volumes.md").read_text()
    step = re.sub(r"\(volumes\.md#(.*?)\)", lambda link: pages.section(volumes, link[1]), step)
    for language, block in pages.all_blocks(step):
        if language == "yaml":
            (INVENTORY / f"step-{number}.yml").write_text(block)
        else:
            shell(block)


def shell(script: str, *, succeeds: bool = True) -> str:
    """Runs commands in the import's directory up to the first failure, and returns their output."""
    done = subprocess.run(
        ["bash", "-e", "-o", "pipefail", "-c", script],
        cwd=OUT,
        env={**os.environ, "checkout": str(ROOT), "inventory": str(INVENTORY)},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=1200,
    )
    with (FLEET.directory / "shell.log").open("a") as log:
        log.write(f"$ {script}\n{done.stdout}\n")
    assert (done.returncode == 0) == succeeds, f"{script}\n{done.stdout[-5000:]}"
    return done.stdout


def manifests(directory: Path) -> dict[str, str]:
    """Leaves out image digests, which differ from build to build, and uses the recorded subnet."""
    network = FLEET.gateway.removesuffix("1")
    return {
        str(path.relative_to(directory)): re.sub(r"@sha256:\w+", "", path.read_text()).replace(
            network, RECORDED_NETWORK
        )
        for path in directory.rglob("*.yml")
    }


def commands() -> list[str]:
    return pages.blocks((OUT / "PLAN.md").read_text() + (OUT / "volumes.md").read_text())


def answers(address: str, port: int) -> str:
    try:
        return get(address, port)
    except OSError:
        return ""


class RecordingEngine(DockerClient):
    """Keeps the successful answers, by path."""

    def __init__(self, address: DockerAddress) -> None:
        super().__init__(address)
        self.answers: dict[str, Any] = {}

    def _get(self, path: str) -> Any:
        answer = self.answers[path.partition("?")[0]] = super()._get(path)
        return answer
