"""Measures the cost of reading a task's metrics: `python -m tests.bench.task_figures`, as root.

It creates temporary cgroups with one sleeping process each, as a runtime does for containers. It
prints CPU time, which other load barely affects.
"""

import statistics
import subprocess
import time
from pathlib import Path

from warren.drivers.runtime.cgroups import Hierarchy, TaskCgroups, detect
from warren.drivers.runtime.usages import FILES, UsageReader
from warren.model.instances import Instance, InstanceState

TASKS = 50
ROUNDS = 20
ROOT = Path("/sys/fs/cgroup")
PARENT = "warren-figures"


def main() -> None:
    controllers = {name.rpartition("/")[0] for name in FILES[detect(ROOT)]}
    parents = [ROOT / controller / PARENT for controller in sorted(controllers)]
    processes = []
    try:
        for slot in range(TASKS):
            for parent in parents:
                (parent / f"web-{slot}" / f"c{slot}c").mkdir(parents=True)
            processes.append(subprocess.Popen(["sleep", "600"]))
            memory = ROOT / ("memory" if detect(ROOT) is Hierarchy.V1 else "") / PARENT
            listed = memory / f"web-{slot}" / f"c{slot}c" / "cgroup.procs"
            listed.write_text(str(processes[-1].pid))
        times = measure([an_instance(slot) for slot in range(TASKS)])
    finally:
        for process in processes:
            process.kill()
            process.wait()
        for parent in parents:
            for directory in sorted(parent.glob("**/"), reverse=True):
                directory.rmdir()
    median = statistics.median(times) * 1000
    print(f"{TASKS} tasks, {ROUNDS} times: {median:.3f} ms of CPU time per task")


def measure(instances: list[Instance]) -> list[float]:
    """Returns the seconds per task of each round except the first, which opens the files."""
    readings, times = UsageReader(TaskCgroups(parent=f"/{PARENT}")), []
    assert len(readings.read_all(instances)) == len(instances)
    for _ in range(ROUNDS):
        began = time.thread_time()
        readings.read_all(instances)
        times.append((time.thread_time() - began) / len(instances))
    readings.close()
    return times


def an_instance(slot: int) -> Instance:
    return Instance(
        task_id=f"web-{slot}",
        attempt=0,
        sandbox_id="s",
        container_id=f"c{slot}c",
        state=InstanceState.RUNNING,
    )


if __name__ == "__main__":
    main()
