"""Converts the keys that request GPUs and other counted devices.

Compose has four of them: `gpus`, CDI names in `devices`, and `devices` and `generic_resources` in
`deploy.resources.reservations`. They all add to the same reservation, so they are converted
together.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any

from warren.compose.converting.scopes import ComposeService, Manifest, Rule
from warren.model.devices import ALL, GPU_KIND, KIND

_KINDS = {"gpu": GPU_KIND, "nvidia": GPU_KIND, "amd": "amd.com/gpu"}
"""The CDI kind of each device driver, and of each generic resource without its suffix `-gpu`."""
_GPU_CAPABILITIES = {"gpu", "compute", "utility", "graphics", "video", "display", "compat32"}
_NVIDIA = "nvidia"
_ADVICE = "set resources.reservations.devices in x-warren instead (docs/tasks/gpus.md)"

_Request = tuple[str, str, int | None]
"""The path of a request, its CDI kind, and its count, which is None for all devices."""


def convert(service: ComposeService) -> Manifest:
    """Returns the service's device reservations."""
    counts: dict[str, int | None] = {}
    for path, kind, count in list(_requests(service)) or _of_runtime(service):
        if count == 0:
            continue
        if kind not in counts:
            text = (
                "reserves devices that no other task can use, on nodes whose inventory has "
                f"warren_allow_devices: [{kind}] (docs/tasks/gpus.md)"
            )
            service.diagnostics.converted(path, text)
        before = counts.get(kind, 0)
        counts[kind] = None if before is None or count is None else before + count
    amounts = {kind: ALL if count is None else count for kind, count in counts.items()}
    reserved: Manifest = {"gpus": amounts.pop(GPU_KIND)} if GPU_KIND in amounts else {}
    reserved |= {"devices": amounts} if amounts else {}
    return {"resources": {"reservations": reserved}} if reserved else {}


def cdi_kind(name: str) -> str:
    """Returns the kind in a CDI name such as `nvidia.com/gpu=0`, or "" for any other text."""
    kind, _, device = name.partition("=")
    return kind if device and KIND.check(kind) is None else ""


def _requests(service: ComposeService) -> Iterator[_Request]:
    root, compose = f"services.{service.key}", service.compose
    for index, device in enumerate(compose.get("devices") or ()):
        if cdi_kind(source := str(device.get("source"))):
            yield _named(source, f"{root}.devices[{index}]", service)
    for index, request in enumerate(compose.get("gpus") or ()):
        implied = {**request, "capabilities": ["gpu"]}
        yield from _device_request(implied, f"{root}.gpus[{index}]", service)
    reserved = ((compose.get("deploy") or {}).get("resources") or {}).get("reservations") or {}
    path = f"{root}.deploy.resources.reservations"
    for index, request in enumerate(reserved.get("devices") or ()):
        yield from _device_request(request, f"{path}.devices[{index}]", service)
    for index, resource in enumerate(reserved.get("generic_resources") or ()):
        spec = resource.get("discrete_resource_spec") or {}
        yield from _generic_resource(spec, f"{path}.generic_resources[{index}]", service)


def _of_runtime(service: ComposeService) -> Iterator[_Request]:
    """Yields the GPUs of `runtime: nvidia`, which a variable selects. The default is all."""
    if service.compose.get("runtime") != _NVIDIA:
        return
    path = f"services.{service.key}.runtime"
    visible = (service.compose.get("environment") or {}).get("NVIDIA_VISIBLE_DEVICES", ALL)
    if visible not in (None, "", "none", "void"):
        yield from (_named(f"{GPU_KIND}={each}", path, service) for each in str(visible).split(","))


def _runtime(value: Any, path: str, service: ComposeService) -> Manifest:
    if value != _NVIDIA:
        service.diagnostics.rejected(path, f"{value}: Warren runs all tasks with runc")
    return {}


def _device_request(
    request: Mapping[str, Any], path: str, service: ComposeService
) -> Iterator[_Request]:
    is_gpu = not _GPU_CAPABILITIES.isdisjoint(request.get("capabilities") or ())
    driver = str(request.get("driver") or ("gpu" if is_gpu else "")).lower()
    names = [str(each) for each in request.get("device_ids") or ()]
    if driver in _KINDS:
        names = [f"{_KINDS[driver]}={name}" for name in names]
    elif driver != "cdi" or not names or not all(map(cdi_kind, names)):
        service.diagnostics.rejected(path, f"names no GPU driver or CDI device: {_ADVICE}")
        return
    if request.get("options"):
        service.diagnostics.ignored(f"{path}.options", "the node's CDI spec configures the device")
    if names:
        yield from (_named(name, f"{path}.device_ids", service) for name in names)
    else:
        count = request.get("count", ALL)
        yield path, _KINDS[driver], None if str(count).lower() in (ALL, "-1") else int(count)


def _generic_resource(
    spec: Mapping[str, Any], path: str, service: ComposeService
) -> Iterator[_Request]:
    name, value = str(spec.get("kind") or ""), str(spec.get("value") or 0)
    kind = _KINDS.get(re.sub(r"[-_]gpu$", "", name.lower()), name)
    if KIND.check(kind) is not None:
        service.diagnostics.rejected(path, f"{name!r} is not a GPU or a CDI kind: {_ADVICE}")
    else:
        yield path, kind, int(value) if value.isdecimal() else 1  # A named resource is one device.


def _named(name: str, path: str, service: ComposeService) -> _Request:
    kind, _, device = name.partition("=")
    if device != ALL:
        text = "only the number of devices is kept: the node chooses which ones a task gets"
        service.diagnostics.converted(path, text)
    return path, kind, None if device == ALL else 1


RULES: Mapping[str, Rule] = {"runtime": _runtime}
