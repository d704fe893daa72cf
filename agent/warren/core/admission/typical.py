"""Describes a typical service, on which the cost of a rule is checked when it is stored."""

from functools import cache

from warren.core.admission.subjects import Subject
from warren.model import manifest
from warren.model.provenance import ObjectKey, ObjectKind

DESCRIPTION = "a service with 50 variables, 10 labels and 2 sidecars"


@cache
def service() -> Subject:
    """Returns an update of that service. One of its variables holds a certificate."""
    container: dict[str, object] = {
        "image": "registry.example/shop/web:1.2.3",
        "user": "1000:1000",
        "args": [f"--option-{number}=value" for number in range(5)],
        "env": {f"SOME_VARIABLE_{number}": "v" * 30 for number in range(5)},
        "mounts": [{"source": "data", "target": "/var/lib/data"}],
        "secrets": [{"name": f"password-{number}"} for number in range(3)],
    }
    env = {f"SOME_VARIABLE_{number}": "v" * 30 for number in range(49)}
    spec, _ = manifest.parse_service(
        {
            **container,
            "name": "shop-web",
            "env": {**env, "CERTIFICATE": "v" * 2000},
            "labels": {f"example.com/label-{number}": "v" * 20 for number in range(10)},
            "ports": [{"target": 8000 + number} for number in range(4)],
            "routes": [{"host": f"host-{number}.example.com"} for number in range(2)],
            "sidecars": [{"name": f"sidecar-{number}", **container} for number in range(2)],
        }
    )
    key = ObjectKey(kind=ObjectKind.SERVICE, name=spec.name)
    return Subject(kind="service", before=spec, after=spec, key=key)
