"""Measures the CPU time of site.yml for one bare host, with each runtime.

`make bench-install` runs it. An optional argument is the number of runs.

Each run creates a one-node cluster with ingress from the offline bundle, so that no download from a
mirror counts. The host's time is that of its cgroup, which includes SSH, Ansible's modules and the
start of the daemons. The control node's is that of ansible-playbook and its child processes.
"""

import statistics
import sys
from dataclasses import dataclass

from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files

from tests.bench import figures
from tests.bench.command_line import children_seconds
from tests.harness import ROOT
from tests.harness.cluster import Cluster, use_test_contexts
from tests.harness.fleet import cgroups, fleets

BUNDLE = ROOT / "bundle"
FLEET = "install"
IMAGES = {"trixie": "trixie", "foreign": bundle_files.PORTABLE}
"""The fleet's images, and the part of the bundle that each of them gets."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Cost:
    """The CPU time of one installation, in seconds."""

    host: float
    control_node: float

    @property
    def total(self) -> float:
        return self.host + self.control_node


def main() -> None:
    runs = int(sys.argv[1]) if len(sys.argv) > 1 else 3
    use_test_contexts()
    for image, release in IMAGES.items():
        costs = [install(image) for _ in range(runs)]
        seconds = [each.host for each in costs]
        control_node = statistics.median(each.control_node for each in costs)
        print(
            f"{release}: median {statistics.median(seconds):.1f} s of CPU time on the host "
            f"({min(seconds):.1f} to {max(seconds):.1f}), "
            f"{control_node:.1f} s on the control node, {download_bytes(release) / 1e6:.0f} MB"
        )
        if image == "trixie":
            totals = figures.summary([each.total for each in costs])
            figures.offer("installation of one host, all CPU time", *totals)


def install(image: str) -> Cost:
    """Installs a new host, and removes it again."""
    variables = {"warren_ingress": True}
    cluster = Cluster(name=FLEET, managers=("m1",), release=image, variables=variables, tuned=False)
    with cluster.bare():
        host, control_node = cpu_seconds(), children_seconds()
        cluster.play("site.yml")
        return Cost(host=cpu_seconds() - host, control_node=children_seconds() - control_node)


def cpu_seconds() -> float:
    group = fleets.existing(FLEET).host("m1").cgroup
    version_1 = cgroups.MOUNT / "cpuacct" / group / "cpuacct.usage"
    if version_1.exists():
        return int(version_1.read_text()) / 1e9
    return int((cgroups.MOUNT / group / "cpu.stat").read_text().split()[1]) / 1e6


def download_bytes(release: str) -> int:
    manifest = bundle_files.load_manifest(BUNDLE)
    files = list(bundle_files.part(manifest, release)["files"].values())
    if release == bundle_files.PORTABLE:
        files.append(manifest["files"][bundle_files.RUNTIME])
    return sum(each["size"] for each in files)


if __name__ == "__main__":
    main()
