"""Validates a service's requests for counted devices. `core/plans/services.py` calls this.

The amounts are not compared with the nodes here, because nodes and their devices come and go. If no
node has enough, the tasks stay pending with that reason.
"""

from warren.model import containers
from warren.model.devices import GPU_KIND
from warren.model.errors import InvalidInput
from warren.model.services import ServiceSpec


def check(spec: ServiceSpec) -> None:
    """Raises InvalidInput if GPUs are requested twice, or if a sidecar requests devices."""
    for path, view in containers.by_path(spec, spec.name).items():
        reserved = view.resources.reservations
        where = f"{path}.resources.reservations.{'gpus' if reserved.gpus else 'devices'}"
        if reserved.gpus and GPU_KIND in reserved.devices:
            raise InvalidInput(f"is short for {GPU_KIND} in devices: set only one", path=where)
        if reserved.device_amounts and path != spec.name:
            raise InvalidInput("only the service's own container can reserve devices", path=where)
