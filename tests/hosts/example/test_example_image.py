"""Tests the example's image for both architectures, and the confinement of its running tasks."""

import json
import signal
import subprocess
from pathlib import Path

import pytest

from tests.bench import example as bench
from tests.hosts.example import archive, cluster, network

pytestmark = pytest.mark.fleet


@pytest.mark.parametrize(("architecture", "cpu"), [("amd64", "x86_64"), ("arm64", "aarch64")])
def test_the_image_is_one_program_that_serves_until_sigterm(
    architecture: str, cpu: str, tmp_path: Path
) -> None:
    image = archive.images(cluster.ARCHIVE)[architecture]
    argv = [*network.inside(network.VISITOR), f"qemu-{cpu}", image.write_program(tmp_path)]

    with subprocess.Popen(argv, stdout=subprocess.PIPE) as server:
        try:
            server.stdout.readline()  # It is listening.
            health = cluster.run(*cluster.CURL, "http://127.0.0.1:8080/health")
            server.send_signal(signal.SIGTERM)
            code = server.wait(timeout=30)
        finally:
            server.kill()

    assert (image.user, list(image.files)) == ("1000:1000", ["hello"])
    assert bench.SIZE.is_met(len(image.files["hello"]) / bench.MB)
    assert (health, code) == (f"ok {cluster.VERSION}\n", 0)


def test_the_kernel_confines_the_tasks() -> None:
    for process in bench.task_processes(2):
        lines = Path(f"/proc/{process}/status").read_text().splitlines()
        status = {name: values for name, *values in map(str.split, lines)}
        mounts = map(str.split, Path(f"/proc/{process}/mounts").read_text().splitlines())
        (root_options,) = (options for _, point, _, options, *_ in mounts if point == "/")

        assert status["Uid:"] == status["Gid:"] == ["1000"] * 4
        assert status["CapBnd:"] == status["CapEff:"] == ["0" * 16]
        assert (status["NoNewPrivs:"], status["Seccomp:"]) == (["1"], ["2"])
        assert "ro" in root_options.split(",")


def test_the_security_check_has_no_finding_for_the_service_or_its_routes() -> None:
    report = json.loads(cluster.run("warren", "security", "check", "-o", "json"))

    # The example has one manager, without autolock.
    assert {finding["check"] for finding in report["findings"]} == {"MGR-01", "MGR-03"}
