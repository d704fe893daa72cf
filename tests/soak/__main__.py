"""Runs a soak test on five new hosts, and exits with code 1 if a check fails."""

import argparse
import os
import signal
import sys
import time

from warren.client.connection import ConnectionOptions, resolve

from tests.fleet import fleets, locks
from tests.soak import cluster
from tests.soak.cluster import CLUSTER, NAME, ROOT, say
from tests.soak.run import FULL_MINUTES, Run


def main() -> int:
    options = _options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    os.environ["WARREN_CONFIG_DIR"] = str(CLUSTER.directory / "contexts")
    directory = ROOT / "dist" / "soak" / time.strftime("%Y%m%d-%H%M%S")
    with locks.held(f"{NAME}-run"):
        try:
            if options.keep and fleets.load(NAME) and cluster.is_installed():
                say("reusing the hosts")
                cluster.start()
            else:
                cluster.create(vm=options.vm == 1)
            directory.mkdir(parents=True)
            say(f"the samples, the journals and the report are in {directory}")
            run = Run(resolve(ConnectionOptions(context=NAME)), directory)
            return 0 if run.carry_out(options.minutes, options.seed) else 1
        finally:
            if not options.keep:
                cluster.remove()


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.soak", description=__doc__)
    minutes = f"the duration (default 60); trends are judged from {FULL_MINUTES}"
    parser.add_argument("--minutes", type=float, default=60.0, help=minutes)
    parser.add_argument("--vm", type=int, choices=(0, 1), default=1, help="0: only containers")
    parser.add_argument("--seed", type=int, default=int(time.time()), help="selects the faults")
    keep = "keep the hosts afterward, and reuse kept ones with the code that they have"
    parser.add_argument("--keep", action="store_true", help=keep)
    return parser.parse_args()


if __name__ == "__main__":
    sys.exit(main())
