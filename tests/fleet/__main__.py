"""Runs the local fleet's command line, `tests/harness/fleet`, as `python3 -m tests.fleet`."""

import sys
from pathlib import Path

if not __package__:  # When run as a file, it must import from the repository root.
    sys.path[0] = str(Path(__file__).resolve().parents[2])

from tests.harness.fleet.command_line import main

sys.exit(main())
