"""Runs a soak test on five new hosts, and exits with code 1 if a check fails."""

import argparse
import os
import signal
import sys
import time

from warren.client.connection import ConnectionOptions, resolve

from tests.faults.soak import cluster
from tests.faults.soak.cluster import CLUSTER, NAME, say
from tests.faults.soak.run import FULL_MINUTES, Run
from tests.harness import ROOT, backup_storage, commands, receivers
from tests.harness.cluster import use_test_contexts
from tests.harness.fleet import locks

VM_CORES = 3
"""An emulated VM takes a whole core. On a single other one, the remaining hosts are overloaded, and
rightly report problems that no fault explains.
"""


def main() -> int:
    options = _options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    use_test_contexts()
    os.environ["PATH"] = commands.run(
        "tools/require-program", "rclone", "rclone>=1.68"
    ).stdout.strip()
    directory = ROOT / "dist" / "soak" / time.strftime("%Y%m%d-%H%M%S")
    with locks.held(f"{NAME}-run"):
        try:
            cluster.start(vm=options.vm == 1, reuse=options.keep)
            directory.mkdir(parents=True)
            say("the hosts are " + ("four containers and a VM" if options.vm else "all containers"))
            say(f"the samples, the journals and the report are in {directory}")
            with (
                backup_storage.s3(CLUSTER.directory / "s3", CLUSTER.gateway) as bucket,
                receivers.http_receiver(CLUSTER.gateway, receivers.HTTP_PORT) as receiver,
            ):
                run = Run(resolve(ConnectionOptions(context=NAME)), directory, bucket, receiver)
                return 0 if run.carry_out(options.minutes, options.seed) else 1
        finally:
            if not options.keep:
                CLUSTER.remove()


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.faults.soak", description=__doc__)
    minutes = f"the duration (default 60); trends are judged from {FULL_MINUTES}"
    parser.add_argument("--minutes", type=float, default=60.0, help=minutes)
    vm = f"1: a VM as one of the workers, which is the default from {VM_CORES} cores"
    has_cores = len(os.sched_getaffinity(0)) >= VM_CORES
    parser.add_argument("--vm", type=int, choices=(0, 1), default=int(has_cores), help=vm)
    parser.add_argument("--seed", type=int, default=int(time.time()), help="selects the faults")
    keep = "keep the hosts afterward, and reuse kept ones with the code that they have"
    parser.add_argument("--keep", action="store_true", help=keep)
    return parser.parse_args()


if __name__ == "__main__":
    sys.exit(main())
