"""Follows docs/tasks/gpus.md with stand-in GPUs, on containerd 1.7 (w1) and 1.6 (w2)."""

from datetime import timedelta

import pytest
import yaml
from warren.client.waits import wait_service, wait_service_gone

from tests.harness import stand_in_gpus
from tests.harness.commands import run
from tests.harness.documented import services_in
from tests.harness.shared import FLEET, REGISTRY, on_host
from tests.harness.waiting import wait_until

MINUTE = timedelta(minutes=1)
COUNTS = {"w1": 2, "w2": 1}
BROKEN = "/etc/cdi/broken.json"
WARREN = ("warren", "--context", FLEET)
PROBE = f"""
busybox cat /hook-ran {stand_in_gpus.LIBRARY}; echo $NVIDIA_VISIBLE_DEVICES
busybox id -G | busybox grep -ow 44
busybox mknod /dev/other c {stand_in_gpus.MAJOR} 9
for file in /dev/nvidia* /dev/other; do busybox cat $file 2>&1; done
"""


@pytest.fixture
def manifest(client, tmp_path):
    """Yields the guide's service, after the nodes have reported their stand-ins."""
    (service,) = services_in("tasks/gpus.md")
    service |= {"image": f"{REGISTRY}/hello:1", "stop_grace_period": "0s"}
    path = tmp_path / "inference.yml"
    path.write_text(yaml.safe_dump(service))
    for host, count in COUNTS.items():
        on_host(host, f"mkdir -p /etc/cdi && echo '{{' > {BROKEN}")
        on_host(host, stand_in_gpus.install_command(count))
    wait_until(lambda: {host: offered(client, host) for host in COUNTS} == COUNTS, seconds=30)
    yield path
    client.delete_service("inference")
    wait_service_gone(client, "inference", timeout=MINUTE)
    for host in COUNTS:
        on_host(host, f"{stand_in_gpus.REMOVE} {BROKEN}")
    wait_until(lambda: not any(offered(client, host) for host in COUNTS), seconds=30)


def offered(client, host):
    return client.get_node(host).node.description.devices.offered("nvidia.com/gpu")


def test_each_task_gets_a_gpu_of_its_own(client, manifest):
    run(*WARREN, "apply", "-f", str(manifest), "--detach")
    view = wait_service(client, "inference", timeout=MINUTE, stable_for=timedelta())

    found = []
    for task in view.tasks:
        output = client.execute(task.id, ("busybox", "sh", "-c", PROBE), timeout=MINUTE).stdout
        *edits, gpu, control, other = output.decode().splitlines()
        assert edits == ["ldcache", "driver", "void", "44"]
        assert gpu.endswith("No such device or address")
        assert control.endswith("'/dev/nvidiactl': No such device or address")
        assert other.endswith("Operation not permitted")
        found.append((client.get_node(task.node_id).node.spec.name, gpu.split("'")[-2]))
    assert sorted(found) == [("w1", "/dev/nvidia0"), ("w1", "/dev/nvidia1"), ("w2", "/dev/nvidia0")]

    (row,) = (row for row in run(*WARREN, "node", "ls").stdout.splitlines() if row.startswith("w1"))
    assert "nvidia.com/gpu 2/2" in row
    assert f"CDI spec {BROKEN}: invalid JSON in line 2" in row

    plan = run(*WARREN, "service", "update", "inference", "--gpus", "8", "--dry-run").stdout
    assert "no node offers 8 nvidia.com/gpu devices" in plan
    assert "the most is 2, on w1" in plan
