"""Runs a command whose calls of `ansible-playbook` start quickly.

python -m tests.harness.fast_start ansible-lint
"""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.harness.fast_start import warm_python

with (
    tempfile.TemporaryDirectory() as directory,
    warm_python.installed(Path(directory), os.environ) as command,
):
    (Path(directory) / "bin").mkdir()  # The warm `python` must not be in PATH.
    (Path(directory) / "bin" / command.name).symlink_to(command)
    environment = {**os.environ, "PATH": f"{directory}/bin:{os.environ['PATH']}"}
    code = subprocess.run(sys.argv[1:], env=environment).returncode
sys.exit(code)
