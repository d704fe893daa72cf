"""A controller that runs a service for each custom resource of the kind `website`."""

import logging

from warren import sdk


def reconcile(site: sdk.Resource) -> sdk.Result:
    """Returns the service that a website needs."""
    name = f"site-{site.name}"
    service = {"image": site.spec["image"], "replicas": site.spec.get("replicas", 1)}
    return sdk.Result(manifests={"services": {name: service}}, data={"service": name})


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s")
    sdk.run("website", reconcile)
