#!/usr/bin/env python3
"""Runs `tests/faults/chaos`, which injects faults into a real cluster and checks every response."""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from tests.faults.chaos.__main__ import main

if __name__ == "__main__":
    sys.exit(main())
