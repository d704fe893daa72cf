"""Stand-ins for a host behind ssh, and for the collection."""

import shutil
import sys
import sysconfig
from pathlib import Path

from warren.installer.playbooks import Ansible

SSH = """\
echo "$*" >> {host}/calls
for last; do :; done
case " $* " in *" -G "*) echo hostname 192.0.2.7; exit ;; esac
PATH={host} exec /bin/sh -c "$last"
"""


def write_program(path: Path, script: str) -> None:
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)


def local_host(directory: Path) -> Path:
    """Creates an `ssh` that runs its command here, with only the programs in `directory`."""
    (directory / "client").mkdir(parents=True)
    write_program(directory / "client/ssh", SSH.format(host=directory))
    write_program(directory / "uname", "case $1 in -s) echo Linux ;; *) echo Box.lan ;; esac")
    write_program(directory / "id", "echo 0")
    (directory / "sh").symlink_to(shutil.which("sh"))
    (directory / "python3").symlink_to(sys.executable)
    return directory


def with_site_playbook(directory: Path, text: str, **others: str) -> Ansible:
    """Returns the real Ansible with a collection whose site.yml has this text."""
    playbooks = directory / "ansible_collections/warren/core/playbooks"
    playbooks.mkdir(parents=True, exist_ok=True)
    for name, content in {"site": text, **others}.items():
        (playbooks / f"{name}.yml").write_text(content)
    return Ansible(scripts=Path(sysconfig.get_path("scripts")), collections=directory)
