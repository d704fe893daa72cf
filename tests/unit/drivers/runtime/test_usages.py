"""Tests reading resource usage from cgroup v1 and v2 files."""

from dataclasses import replace
from pathlib import Path

import pytest
from warren.drivers.runtime import usages
from warren.drivers.runtime.cgroups import TaskCgroups
from warren.model.instances import Instance, InstanceState
from warren.model.usages import Usage

NETWORK = """\
Inter-|   Receive                                                |  Transmit
 face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop
    lo:    5000      50    0    0    0     0          0         0     5000      50    0    0
  eth0:    1200      12    0    0    0     0          0         0      340       4    0    0
  eth1:      30       1    0    0    0     0          0         0        2       1    0    0
"""
V1 = {
    "cpuacct/cpuacct.usage": "2500000000\n",
    "cpu/cpu.stat": "nr_periods 10\nnr_throttled 3\nthrottled_time 750000000\n",
    "memory/memory.usage_in_bytes": "5000\n",
    "memory/memory.stat": "cache 9\ninactive_file 7\ntotal_inactive_file 1000\n",
    "memory/memory.oom_control": "oom_kill_disable 0\nunder_oom 0\noom_kill 2\n",
    "pids/pids.current": "4\n",
}
V2 = {
    "cpu.stat": "usage_usec 2500000\nuser_usec 1\nnr_throttled 3\nthrottled_usec 750000\n",
    "memory.current": "5000\n",
    "memory.stat": "anon 9\ninactive_file 1000\n",
    "memory.events": "low 0\nhigh 0\nmax 7\noom 2\noom_kill 2\n",
    "pids.current": "4\n",
}
USAGE = Usage(
    cpu_seconds=2.5,
    cpu_throttled_seconds=0.75,
    memory_bytes=4000,
    received_bytes=1230,
    sent_bytes=342,
    processes=4,
    oom_kills=2,
)


def test_cgroup_v1_and_v2_report_the_same_usage() -> None:
    assert usages.parse_v1(V1, NETWORK) == USAGE
    assert usages.parse_v2(V2, NETWORK) == USAGE


def test_missing_values_count_as_zero() -> None:
    """The v1 root has no `oom_kill` before Linux 4.13, and a controller may be disabled."""
    assert usages.parse_v1({"memory/memory.oom_control": "under_oom 0\n"}) == Usage()
    assert usages.parse_v2({"memory.current": "10", "memory.stat": "inactive_file 20"}) == Usage()


@pytest.mark.parametrize(
    ("files", "parent", "place"),
    [
        (V1, "/warren", "warren/web-1-aaaaa/c1"),
        (V2, "/warren", "warren/web-1-aaaaa/c1"),
        (V2, "warren.slice", "warren.slice/cri-containerd-c1.scope"),
    ],
)
def test_the_files_of_the_container_cgroup_are_read(
    tmp_path: Path, files: dict[str, str], parent: str, place: str
) -> None:
    root, proc = tmp_path / "cgroup", tmp_path / "proc"
    for name, text in {**files, f"{'memory/' if files is V1 else ''}cgroup.procs": "42\n"}.items():
        controller, _, file = name.rpartition("/")
        directory = root / controller / place
        directory.mkdir(parents=True, exist_ok=True)
        (directory / file).write_text(text)
    if files is V2:
        (root / "cgroup.controllers").touch()
    (proc / "42/net").mkdir(parents=True)
    (proc / "42/net/dev").write_text(NETWORK)
    running, ended = (
        Instance(
            task_id=f"web-{slot}-aaaaa",
            attempt=0,
            sandbox_id="s1",
            container_id=f"c{slot}",
            state=InstanceState.RUNNING,
        )
        for slot in (1, 2)
    )

    readings = usages.UsageReader(TaskCgroups(parent=parent, root=root), proc)
    first = readings.read_all((running, ended))
    (next(root.glob(f"**/{place}/pids.current"))).write_text("5\n")
    again = readings.read_all((running,))
    none = readings.read_all(())

    assert (first, none) == ({"web-1-aaaaa": USAGE}, {})
    assert again == {"web-1-aaaaa": replace(USAGE, processes=5)}


def test_files_stay_open_only_while_their_container_is_queried(tmp_path: Path) -> None:
    def open_files() -> int:
        places = [each.readlink() for each in Path("/proc/self/fd").iterdir() if each.is_symlink()]
        return sum(place.is_relative_to(tmp_path) for place in places)

    directory = tmp_path / "warren/web-1-aaaaa/c1"
    directory.mkdir(parents=True)
    (tmp_path / "cgroup.controllers").touch()
    for name, text in V2.items():
        (directory / name).write_text(text)
    running = Instance(
        task_id="web-1-aaaaa",
        attempt=0,
        sandbox_id="s1",
        container_id="c1",
        state=InstanceState.RUNNING,
    )
    readings = usages.UsageReader(TaskCgroups(parent="/warren", root=tmp_path))

    readings.read_all((running,))
    while_it_runs = open_files()
    readings.read_all(())

    assert (while_it_runs, open_files()) == (len(V2), 0)
