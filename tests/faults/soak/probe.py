"""Prints a host's resource usage as JSON. It runs on the host, with only the standard library."""

import json
import re
import subprocess
from contextlib import suppress
from pathlib import Path

UNIT = re.compile(r"/system\.slice/(containerd|warren-\w+)\.service\b")
PROXY = re.compile(r"[^\0]*haproxy\0.*/run/warren/proxy/")
MOUNT = re.compile(r" /(?:run|var/lib)/(?:containerd|warren|netns)/")
HAIRPIN = re.compile(r"set hairpin \{.*?\n\t\}", re.DOTALL)
CRI = "/var/lib/containerd/io.containerd.grpc.v1.cri"
DIRECTORIES = (
    *("/var/lib/warren/*", "/var/log/warren/*", "/run/warren"),
    *("/var/lib/containerd", "/var/lib/cni", "/var/lib/unbound"),
)


def daemons():
    """Returns the usage of each daemon, summed over its processes."""
    found = {}
    boot = read("/proc/sys/kernel/random/boot_id")[:8]
    for pid in (path.name for path in find("/proc/[0-9]*")):
        with suppress(OSError, KeyError):  # The process has just exited.
            if name := daemon_of(pid):
                found.setdefault(name, []).append(usage_of(pid))
    return {
        name: {
            "lifetime": f"{boot}-{min(each['started'] for each in processes)}",
            "usage": {
                key: round(sum(each[key] for each in processes), 2)
                for key in ("memory", "descriptors", "threads")
            },
        }
        for name, processes in found.items()
    }


def daemon_of(pid):
    command = read(f"/proc/{pid}/cmdline")
    if PROXY.match(command):
        variables = dict(re.findall(r"(\w+)=([^\0]*)", read(f"/proc/{pid}/environ")))
        return f"proxy of {variables['HOSTNAME']}"
    unit = UNIT.search(read(f"/proc/{pid}/cgroup"))
    return unit[1] if unit and "containerd-shim" not in command else ""


def usage_of(pid):
    """Counts only anonymous memory, because the kernel evicts and reloads the pages of files."""
    status = dict(re.findall(r"^(\w+):\s+(\d+)", read(f"/proc/{pid}/status"), re.MULTILINE))
    return {
        "started": int(read(f"/proc/{pid}/stat").rpartition(")")[2].split()[19]),
        "memory": (int(status["RssAnon"]) + int(status["VmSwap"])) * 1024 / 1e6,
        "descriptors": len(list(Path(f"/proc/{pid}/fd").iterdir())),
        "threads": int(status["Threads"]),
    }


def disk():
    """Returns the MB that each directory uses."""
    paths = [path for pattern in DIRECTORIES for path in find(pattern) if path.is_dir()]
    rows = (line.split("\t") for line in output("du", "-xsk", *paths).splitlines())
    return {path: round(int(size) * 1024 / 1e6, 2) for size, path in rows}


def objects():
    """Counts what tasks create on a host, and what must disappear with them."""
    # The counters of dropped packets and the elements of the set `hairpin` stay. There is at most
    # one of each for each of the node's addresses.
    rules = HAIRPIN.sub("", output("nft", "list", "ruleset")).splitlines()
    return {
        "containers": count(f"{CRI}/containers/*") + count(f"{CRI}/sandboxes/*"),
        "network namespaces": count("/run/netns/*"),
        "network interfaces": len(read("/proc/net/dev").splitlines()) - 2,
        "mounts": len(MOUNT.findall(read("/proc/1/mounts"))),
        "nftables lines": sum("counter packets" not in line for line in rules),
        "task log directories": count("/var/log/warren/tasks/*"),
    }


def retained():
    """Measures what grows until it reaches a documented limit."""
    sizes = [0]
    for path in find("/var/log/warren/tasks/**/*.log*"):
        with suppress(OSError):
            sizes.append(path.stat().st_size)
    return {
        "Raft journal files": count("/var/lib/warren/raft/journal-*"),
        "Raft snapshots": count("/var/lib/warren/raft/snapshot-*[0-9]"),
        "audit files": count("/var/log/warren/audit/*.jsonl"),
        "MiB in the largest task log": round(max(sizes) / 2**20, 2),
    }


def find(pattern):
    return list(Path("/").glob(pattern.removeprefix("/")))


def count(pattern):
    return len(find(pattern))


def read(path):
    return Path(path).read_text(errors="replace")


def output(*command):
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


if __name__ == "__main__":
    parts = (daemons, disk, objects, retained)
    print(json.dumps({part.__name__: part() for part in parts}))
