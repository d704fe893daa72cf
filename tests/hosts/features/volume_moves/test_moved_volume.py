"""Tests that the example of docs/storage/moving-volumes.md moves a volume in use between real
hosts.
"""

import shlex
import subprocess
from collections.abc import Callable
from pathlib import Path

import yaml
from warren.client.client import Client

from tests.harness import documented
from tests.harness.commands import changed_hosts
from tests.harness.shared import on_host
from tests.hosts.support.volume_moves import (
    assert_counts_on,
    copies_on,
    counting,
    path_of,
    volume_of,
)

NAME = "moved-data"
PYTHON = "/opt/warren/venv/bin/python"
CREATE = """
mkdir -m 2750 tree && chown 999:998 tree && cd tree
head -c 3000000 /dev/urandom > random && ln random linked && ln -s /etc/shadow symlink
truncate -s 1G sparse && echo end >> sparse && mkfifo pipe
echo x > setuid && chown 7:7 setuid && chmod 6755 setuid && touch -d 2001-02-03 setuid
"""
"""Creates entries, some of which the worker's own unit is not allowed to create."""
DESCRIBE = """
find tree -printf '%p %M %U:%G %n %T@ %l\\n' | sort; sha256sum tree/random
[ $(du -k tree/sparse | cut -f1) -lt 1000 ] && stat -c %s tree/sparse
"""


def test_a_volume_moves_with_its_task_and_all_its_metadata(
    client: Client, playbook: Callable[..., subprocess.CompletedProcess[str]], tmp_path: Path
) -> None:
    task = documented.tasks_in("storage/moving-volumes.md")[0]
    task["warren.core.warren_volume"]["name"] = NAME
    play = tmp_path / "move.yml"
    play.write_text(
        yaml.safe_dump([{"hosts": "localhost", "gather_facts": False, "tasks": [task] * 2}])
    )
    with counting(client, NAME, "w1") as old_path:
        on_host("w1", f"cd {old_path} && set -e; {CREATE}")
        python("w1", f"os.setxattr('{old_path}/tree/random', 'user.origin', b'w1')")
        before = on_host("w1", f"cd {old_path}; {DESCRIBE}")

        played = playbook(str(play))

        assert played.returncode == 0, played.stdout
        assert changed_hosts(played.stdout) == {"localhost": 1}
        path = path_of(client, NAME)
        assert on_host("w2", f"cd {path}; {DESCRIBE}") == before
        assert python("w2", f"print(os.getxattr('{path}/tree/linked', 'user.origin'))") == "b'w1'\n"
        assert_counts_on(client, NAME, "w2")
        assert copies_on("w1", NAME) == []
        assert copies_on("w2", NAME) == [volume_of(client, NAME).directory]


def python(node: str, statement: str) -> str:
    return on_host(node, f"{PYTHON} -c {shlex.quote(f'import os; {statement}')}")
