"""A Docker Swarm on two hosts of a local fleet: the manager m1 and the worker w1."""

from concurrent.futures import ThreadPoolExecutor

from tests.harness import docker_hosts
from tests.harness.cluster import Cluster
from tests.harness.commands import run

FLEET = Cluster(name="swarm", managers=("m1",), workers=("w1",))
IMAGE = f"{FLEET.registry}/hello:1"
CHECKED_IMAGE = f"{FLEET.registry}/checked:1"
"""This image is IMAGE with a HEALTHCHECK instruction added."""


def create() -> None:
    """Makes a Swarm without services of the bare hosts."""
    run("examples/hello/build.sh", FLEET.registry, "1")
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda host: docker_hosts.install(FLEET, host), FLEET.hosts))
    docker(f"swarm init --advertise-addr {FLEET.address('m1')}")
    token = docker("swarm join-token -q worker")
    FLEET.ssh("w1", f"docker swarm join --token {token} {FLEET.address('m1')}:2377")
    check = 'HEALTHCHECK --interval=2s CMD ["/bin/busybox", "true"]'
    docker(f"commit --change '{check}' $(docker create -q {IMAGE}) {CHECKED_IMAGE}")
    docker(f"push {CHECKED_IMAGE}")


def docker(arguments: str) -> str:
    """Runs the Docker CLI on the manager, and returns its output."""
    return FLEET.ssh("m1", f"docker {arguments}")
