"""Deploys one public name on both clusters, with the manifests in examples/federation/."""

from contextlib import contextmanager, suppress

from warren.client.waits import wait_service_gone
from warren.model.clusters import ClusterSpec
from warren.model.errors import NotFound

from tests.harness import ROOT
from tests.harness.commands import run
from tests.harness.waiting import wait_until
from tests.hosts.support.service_mesh import TIMEOUT, deploy
from tests.hosts.support.sites import PATIENCE_SECONDS

SHOP, HOST, SECRET = "shop", "shop.example", "certificate-shop-example"


@contextmanager
def deployed(sites, directory):
    """Applies both manifests, and yields the clients of west and east."""
    with sites.west.client() as west, sites.east.client() as east:
        try:
            for site in sites.east, sites.west:
                run("tests/harness/images/web/build.sh", site.registry)
                apply_example(site, directory)
            wait(lambda: west.get_import(SHOP).peering and east.get_import(SHOP).peering)
            yield west, east
        finally:
            for client in west, east:
                print(*client.list_certificates(), sep="\n")
                _remove_objects(client)


def image(site):
    """Returns the image of nginx. The listen queue of the example's httpd overflows at `RATE`."""
    return f"{site.registry}/web:1"


def apply_example(site, directory, *options, without=""):
    """Applies the site's manifest, and returns the output."""
    text = (ROOT / f"examples/federation/public-name-{site.name}.yml").read_text()
    path = directory / f"{site.name}.yml"
    path.write_text(text.replace("registry.example/hello:1", image(site)).replace(without, ""))
    done = run("warren", "--context", site.name, "apply", "-f", str(path), *options)
    return done.stdout + done.stderr


def scale(site, replicas):
    with site.client() as client:
        deploy(client, {"name": SHOP, "image": image(site), "replicas": replicas})


def set_acme(client, settings):
    client.apply_cluster(ClusterSpec(acme=settings), ("acme",))


def wait(condition):
    return wait_until(condition, seconds=PATIENCE_SECONDS)


def _remove_objects(client):
    for name in "plain", "remote":
        client.delete_route(name)
    for name in SHOP, "far-shop":
        client.delete_import(name)
    with suppress(NotFound):
        client.delete_service(SHOP)
    wait_service_gone(client, SHOP, timeout=TIMEOUT)
    for name in SECRET, "acme-account":
        client.delete_secret(name)
