"""Compares `warren volume backup` with restic alone on one host: `python -m tests.bench.backups`.

Both store the same directory in the same S3 server, in repositories that already exist.
"""

import shutil
import statistics
import time
from collections.abc import Callable
from pathlib import Path

from tests.bench import targets
from tests.harness import backup_storage
from tests.harness.cluster import Cluster, use_test_contexts
from tests.harness.waiting import wait_until

MIB, ROUNDS = 2**20, 3
POLICY = {"target": "s3", "live": True, "schedule": "never", "restore_test": {"schedule": "never"}}
DATA = "cd /var/lib/warren-volumes/data.*"
WRITE = "dd if=/dev/urandom of=file conv=notrunc,fsync iflag=fullblock status=none"


def main() -> None:
    use_test_contexts()
    cluster = Cluster(name="backupbench", managers=("m1",), variables={"warren_backups": True})
    storage = cluster.directory / "s3"
    try:
        with cluster.installed(), backup_storage.s3(storage, cluster.gateway) as bucket:
            deploy(cluster, bucket)
            measure(cluster, bucket, storage / "bucket/data")
    finally:
        shutil.rmtree(storage, ignore_errors=True)
    print()


def deploy(cluster: Cluster, bucket: str) -> None:
    target = {"repository": bucket, "password": backup_storage.PASSWORD}
    mounts = [{"source": "data", "target": "/data"}]
    cluster.run_module(
        "warren_apply",
        backup_targets={"s3": {**target, "env": backup_storage.S3_KEYS}},
        volumes={"data": {"node": "m1", "backup": POLICY}},
        services={"app": {"image": f"{cluster.registry}/hello:1", "mounts": mounts}},
    )
    cluster.ssh("m1", f"{DATA}; touch file")
    wait_until(
        lambda: cluster.attempt("warren", "volume", "backup", "data").returncode == 0, seconds=60
    )


def measure(cluster: Cluster, bucket: str, repository: Path) -> None:
    settings = {**backup_storage.S3_KEYS, "RESTIC_PASSWORD": backup_storage.PASSWORD}
    environment = " ".join(f"{name}={value}" for name, value in settings.items())
    restic = f"{environment} /opt/warren/restic/bin/restic -q -r {bucket}/alone"
    cluster.ssh("m1", f"{restic} init")

    def backup() -> None:
        cluster.warren("volume", "backup", "data")

    own, alone = [], []
    for _ in range(ROUNDS):
        cluster.ssh("m1", f"{DATA}; {WRITE} bs=1M count=1024")
        own.append(seconds(backup))
        alone.append(seconds(lambda: cluster.ssh("m1", f"{DATA}; {restic} backup .")))
    targets.report("1 GiB of new data, restic alone", statistics.median(alone), None, "s")
    most = round(statistics.median(alone) / 0.8, 1)
    targets.report("1 GiB of new data, warren volume backup", statistics.median(own), most, "s")

    before = files(repository)
    cluster.ssh("m1", f"{DATA}; {WRITE} bs=1M count=1 seek=500")
    targets.report("the next backup, after 1 MiB has changed", seconds(backup), None, "s")
    added = sum(size for path, size in files(repository).items() if path not in before)
    targets.report("its upload", added / MIB, 10, "MiB")


def seconds(action: Callable[[], object]) -> float:
    begin = time.monotonic()
    action()
    return time.monotonic() - begin


def files(directory: Path) -> dict[Path, int]:
    return {path: path.stat().st_size for path in directory.rglob("*") if path.is_file()}


if __name__ == "__main__":
    main()
