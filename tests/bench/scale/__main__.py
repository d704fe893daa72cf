"""Measures three real managers with simulated workers, and prints each result as it is known.

    python -m tests.bench.scale --nodes 1000 --steps connect,tasks,kill
    python -m tests.bench.scale --nodes 1000 --with-tasks 30 --steps service-ls
    python -m tests.bench.scale --record                  # what `make bench-scale` runs

The exit status is 1 if a step has failed, a healthy node was declared down or a task was lost.
"""

import argparse
import shutil
import signal
import sys
import tempfile
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from warren.model.stores import StoreEngine

from tests.bench import figures
from tests.bench.scale import cluster, report, runner
from tests.bench.scale.profiler import Profiler
from tests.bench.scale.results import CROWDED_SUFFIX, CROWDED_TASKS_PER_NODE, StepResult
from tests.bench.scale.steps import STEPS, steps_for
from tests.contract.support import etcd_programs

_RECORDED_SIZES = {StoreEngine.RAFT: [100, 300, 1000], StoreEngine.ETCD: [1000]}
_CROWDED_STEPS = ["connect", "service-ls", "node-ls"]


def main() -> int:
    options = _parser().parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    if options.record is None:
        steps = options.steps or steps_for(options.store)
        results = _run(options, options.nodes, options.with_tasks, steps)
    else:
        results = _record(options, options.record or _RECORDED_SIZES[options.store])
    return int(any(result.failure or result.has_caused_damage for result in results))


def _record(options: argparse.Namespace, sizes: Sequence[int]) -> list[StepResult]:
    """Runs all steps at each size, and writes the results to the documentation."""
    results = []
    steps = [step for step in steps_for(options.store) if step != "service-ls"]
    for nodes in sizes:
        results += _run(options, nodes, 0, steps)
        crowded = _run(options, nodes, CROWDED_TASKS_PER_NODE, _CROWDED_STEPS)
        results += [replace(result, step=result.step + CROWDED_SUFFIX) for result in crowded]
    machine = figures.this_machine() + (", busy with other jobs" if options.busy else "")
    if options.store is StoreEngine.ETCD:
        machine += f", etcd {etcd_programs.selected().version()}"
        record = replace(report.read(), etcd=report.Record(machine=machine, results=results))
    else:
        record = replace(report.read(), machine=machine, results=results)
    report.write(record)
    print(f"\n{report.main_table(record)}\n\nThe results are in docs/operate/{report.PAGE}.")
    return results


def _run(
    options: argparse.Namespace, nodes: int, tasks_per_node: int, steps: Sequence[str]
) -> list[StepResult]:
    """Runs the steps on a new cluster."""
    print(f"Starting {nodes:,} nodes with {tasks_per_node} tasks each", flush=True)
    with tempfile.TemporaryDirectory(prefix="scale-") as name:
        directory = output = Path(name)
        if options.logs:
            output = options.logs / f"{nodes}-nodes-{tasks_per_node}-tasks"
            output.mkdir(parents=True, exist_ok=True)
        profiler = Profiler(py_spy=options.py_spy, directory=output) if options.py_spy else None
        try:
            with cluster.running(
                directory, nodes, tasks_per_node=tasks_per_node, store=options.store
            ) as running:
                steps_runner = runner.Runner(running, limit=options.limit, profiler=profiler)
                return list(steps_runner.run_all(steps))
        finally:
            for log in directory.glob("m?/log") if options.logs else ():
                shutil.copy(log, output / f"{log.parent.name}.log")


def _parser() -> argparse.ArgumentParser:
    descriptions = (f"  {name:12} {step.__doc__}" for name, step in STEPS.items())
    parser = argparse.ArgumentParser(
        prog="python -m tests.bench.scale",
        description=__doc__,
        epilog="steps:\n" + "\n".join(descriptions),
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("--nodes", type=_node_count, default=100, help="the number of workers (default: 100)")
    add("--store", type=StoreEngine, default="raft", metavar="raft|etcd", help="the storage engine")
    add(
        "--steps",
        type=_step_names,
        help="comma-separated steps (default: all); `connect` always runs first",
    )
    add(
        "--with-tasks",
        type=int,
        default=0,
        metavar="COUNT",
        help="start from a snapshot with this many running tasks per node",
    )
    add(
        "--limit",
        type=float,
        default=runner.LIMIT_SECONDS,
        metavar="SECONDS",
        help="the time after which a step fails (default: %(default)g)",
    )
    add("--logs", type=Path, metavar="DIRECTORY", help="keep the managers' logs and profiles here")
    add("--py-spy", type=Path, metavar="PATH", help="profile the leader in each step")
    add(
        "--record",
        type=_node_count,
        nargs="*",
        metavar="NODES",
        help="run all steps at these sizes (default: 100 300 1000, or 1000 on etcd), and update "
        "the documentation; ignores --nodes, --steps and --with-tasks",
    )
    add("--busy", action="store_true", help="record that the machine was running other jobs")
    return parser


def _node_count(text: str) -> int:
    if not text.isdigit() or int(text) < 2:
        raise argparse.ArgumentTypeError(f"{text!r} is not a number of at least 2")
    return int(text)


def _step_names(text: str) -> list[str]:
    names = text.split(",")
    for name in names:
        if name not in STEPS:
            raise argparse.ArgumentTypeError(f"unknown step {name!r}: use {', '.join(STEPS)}")
    return ["connect", *(name for name in names if name != "connect")]


if __name__ == "__main__":
    sys.exit(main())
