"""Gives a test host GPUs without hardware: device files that have no driver, and a CDI spec.

The spec has the form of `nvidia-ctk cdi generate`, which lists each GPU by index, by UUID and as
part of `all`. Opening a stand-in fails with ENXIO if the container may use it, and otherwise with
EPERM.
"""

import shlex
from typing import Any

import yaml

MAJOR = 120
"""A major number that Linux reserves for experiments."""
SPEC = "/etc/cdi/stand-in.yaml"
FILES = "/opt/stand-in"
LIBRARY = "/usr/lib/x86_64-linux-gnu/libcuda.so.1"
REMOVE = f"rm -rf {SPEC} {FILES} /dev/stand-in*"
"""The shell command that removes the stand-ins."""
_HOOK = """\
#!/bin/sh
# Like NVIDIA's hooks, this finds the container's root from the state on stdin, and writes to it.
bundle=$(sed -n 's/.*"bundle": *"\\([^"]*\\)".*/\\1/p')
echo "$1" > "$bundle/rootfs/hook-ran"
"""


def install_command(count: int) -> str:
    """Returns a shell command that creates the stand-ins. It writes the spec last."""
    minors = {**{str(index): index for index in range(count)}, "ctl": 255}
    commands = (
        REMOVE,
        f"mkdir -p /etc/cdi {FILES}",
        *(f"mknod /dev/stand-in{name} c {MAJOR} {minor}" for name, minor in minors.items()),
        f"echo driver > {FILES}/libcuda.so.1",
        f"printf %s {shlex.quote(_HOOK)} > {FILES}/hook",
        f"chmod +x {FILES}/hook",
        f"printf %s {shlex.quote(yaml.safe_dump(_spec(count)))} > {FILES}/spec",
        f"mv {FILES}/spec {SPEC}",
    )
    return " && ".join(commands)


def _spec(count: int) -> dict[str, Any]:
    def files(*names: object) -> dict[str, Any]:
        nodes = [{"path": f"/dev/nvidia{n}", "hostPath": f"/dev/stand-in{n}"} for n in names]
        return {"deviceNodes": nodes}

    entries = {
        **{str(index): files(index) for index in range(count)},
        **{f"GPU-0000000{index}-aaaa-bbbb": files(index) for index in range(count)},
        "all": files(*range(count)),
    }
    library = {
        "hostPath": f"{FILES}/libcuda.so.1",
        "containerPath": LIBRARY,
        "options": ["ro", "nosuid", "nodev", "rbind", "rprivate"],
    }
    hook = {"hookName": "createContainer", "path": f"{FILES}/hook", "args": ["hook", "ldcache"]}
    return {
        "cdiVersion": "0.7.0",
        "kind": "nvidia.com/gpu",
        "devices": [{"name": name, "containerEdits": edits} for name, edits in entries.items()],
        "containerEdits": {
            **files("ctl"),
            "env": ["NVIDIA_VISIBLE_DEVICES=void"],
            "mounts": [library],
            "hooks": [hook],
            "additionalGids": [44],
        },
    }
