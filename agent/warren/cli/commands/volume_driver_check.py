"""`warren volume check-driver`: tests a volume driver program on this host, without a cluster."""

import argparse
import os
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.model.errors import FailedPrecondition, InvalidInput

if TYPE_CHECKING:
    from warren.testing.driver_conformance import Candidate, CheckResult


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the command."""
    summary = "run the conformance checks of a volume driver program on this host"
    parser = common.add_command(commands, shared, "check-driver", summary, check)
    parser.add_argument("file", metavar="PATH")
    parser.add_argument(
        "--option",
        action="append",
        default=[],
        metavar="KEY=VALUE",
        help="driver option for the test volumes (repeatable); size defaults to 64MiB",
    )
    parser.add_argument(
        "--keeps-data", action="store_true", help="expect delete to leave a volume's data in place"
    )
    parser.add_argument("--no-measure", action="store_true", help="expect measure to give no size")


def check(options: Options) -> int:
    """Runs the checks, and returns 1 if any of them fails."""
    import asyncio
    import tempfile

    from warren.drivers.volumes.custom import programs, registry
    from warren.testing.driver_conformance import Candidate

    program = Path(options.file).absolute()
    name = program.name.partition(".")[0].lower().replace("_", "-")
    if problem := registry.name_problem(name):
        raise InvalidInput(problem, path=options.file)
    given = common.parse_pairs(options.option, "--option")
    if os.geteuid() != 0:
        raise FailedPrecondition("a volume driver mounts file systems: run this command as root")
    directory = Path(tempfile.mkdtemp(prefix="warren-check-driver.", dir="/var/tmp"))
    candidate = Candidate(
        name=name,
        program=program,
        host=programs.ProgramHost(mounts_dir=directory / "run", volumes_dir=directory / "data"),
        options=given,
        deletes=not options.keeps_data,
        measures=not options.no_measure,
    )
    try:
        results = asyncio.run(_run(candidate, is_printed=options.output == "table"))
    finally:
        _remove_empty(directory, name)
    failed = sum(bool(each.problem) for each in results)
    if options.output == "table":
        print(f"{len(results) - failed} passed, {failed} failed")
    else:
        common.show_data(options, [asdict(each) for each in results])
    return 1 if failed else 0


async def _run(candidate: "Candidate", *, is_printed: bool) -> list["CheckResult"]:
    from warren.testing import driver_conformance

    results = []
    async for result in driver_conformance.run(candidate):
        results.append(result)
        if is_printed and result.problem:
            print(f"FAILED  {result.check}: {result.problem}", flush=True)
        elif is_printed:
            print(f"ok      {result.check}", flush=True)
    return results


def _remove_empty(directory: Path, name: str) -> None:
    """Removes only empty directories, because a failed driver may have left storage mounted."""
    own = (f"run/drivers/{name}/*", "*/drivers/*", "*/drivers", "*")
    for path in (*(each for pattern in own for each in directory.glob(pattern)), directory):
        with suppress(OSError):
            path.rmdir()
    if directory.exists():
        common.print_stderr(f"the driver left files in {directory}")
