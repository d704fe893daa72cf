"""Measures the CPU time that a bare host spends on site.yml, with each runtime.

`make bench-install` runs it. An optional argument is the number of runs.

Each run creates a one-node cluster with ingress from the offline bundle, so that no download from a
mirror counts. The time is that of the host's cgroup: it includes SSH, Ansible's modules and the
start of the daemons, but not the control node.
"""

import statistics
import sys

from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files

from tests.harness import ROOT
from tests.harness.cluster import Cluster, use_test_contexts
from tests.harness.fleet import cgroups, fleets

BUNDLE = ROOT / "bundle"
FLEET = "install"
IMAGES = {"trixie": "trixie", "foreign": bundle_files.PORTABLE}
"""The fleet's images, and the part of the bundle that each of them gets."""


def main() -> None:
    runs = int(sys.argv[1]) if len(sys.argv) > 1 else 3
    use_test_contexts()
    for image, release in IMAGES.items():
        seconds = [install(image) for _ in range(runs)]
        print(
            f"{release}: median {statistics.median(seconds):.1f} s of CPU time "
            f"({min(seconds):.1f} to {max(seconds):.1f}), {download_bytes(release) / 1e6:.0f} MB"
        )


def install(image: str) -> float:
    """Returns the CPU time of one installation, in seconds."""
    variables = {"warren_ingress": True}
    cluster = Cluster(name=FLEET, managers=("m1",), release=image, variables=variables, tuned=False)
    with cluster.bare():
        before = cpu_seconds()
        cluster.play("site.yml")
        return cpu_seconds() - before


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
