"""Translates container runtime errors into Warren errors with user-facing messages.

Runtimes report most failures with the code UNKNOWN and a chain of Go errors, so only the text can
identify them. For an unrecognized error, the innermost part of the chain is shown.
"""

import re
from collections.abc import Iterator
from contextlib import contextmanager

import grpc

from warren.model.errors import (
    CredentialsRefused,
    DeadlineExceeded,
    DriverError,
    ImageUnavailable,
    RuntimeUnavailable,
)
from warren.model.registries import registry_of
from warren.model.services import TaskTemplate
from warren.model.units import format_bytes

_PULL_ERRORS: tuple[tuple[str, str], ...] = (
    (r"connect: connection refused", "is down: connection refused"),
    (r"no such host", "is unknown: its host name does not resolve"),
    (r"network is unreachable|no route to host", "is not reachable from this node"),
    (r"i/o timeout|deadline exceeded|TLS handshake timeout", "is not responding: timed out"),
    (r"server gave HTTP response to HTTPS client", "uses plain HTTP, but HTTPS was expected"),
    (r"x509: certificate signed by unknown authority", "has a certificate signed by an unknown CA"),
    (r"x509: ", "has an invalid certificate"),
    (r"50\d (Internal|Bad|Service|Gateway)", "failed with a server error"),
    (r"429 Too Many Requests|toomanyrequests", "is rate-limiting pulls: too many requests"),
)
_CREDENTIALS = re.compile(
    r"40[13] (Unauthorized|Forbidden)|no basic auth credentials|authorization failed|"
    r"authentication required|insufficient_scope|failed to fetch (anonymous|oauth) token"
)
_MISSING = re.compile(r": not found\b|manifest unknown|repository name not known")
_NAME_RESERVED = re.compile(r"failed to reserve (sandbox )?name|name .* is reserved")
_NOT_RUNNING = re.compile(r"is in CONTAINER_\w+ state|is not running")
_STOP_SIGNAL = re.compile(r'failed to parse stop signal "([^"]+)"')
_IMAGE_ABSENT = re.compile(
    r'failed to (?:resolve|get) image (?:from containerd )?"([^"]+)".*not found'
)
_SANDBOX_IMAGE = re.compile(r'failed to (?:get sandbox|pull) image "([^"]+)"')
"""The error of a sandbox's image, which is the only one that a runtime pulls by itself."""
_BASE_GONE = re.compile(r"parent snapshot \S+ does not exist")
_START_ERRORS: tuple[tuple[str, str], ...] = (
    (
        r'failed to find plugin "(?P<plugin>[^"]+)" in path \[(?P<path>.*?)\]',
        "the CNI plugin {plugin} is not in {path}; run site.yml, "
        "or reinstall the package containernetworking-plugins",
    ),
    (r"no users found", "{user} is not in the image's /etc/passwd"),
    (
        r"/etc/passwd: no such file",
        "cannot look up {user}: the image has no /etc/passwd; use a numeric ID",
    ),
    (r"no groups found", "{group} is not in the image's /etc/group"),
    (
        r"/etc/group: no such file",
        "cannot look up {group}: the image has no /etc/group; use a numeric ID",
    ),
    (r"invalid USER value", "user {account} must have the form USER or USER:GROUP"),
    (r"Cwd must be an absolute path", "working_dir {working_dir} is not an absolute path"),
    (r"init: mkdir (?P<path>.+): not a directory", "working_dir {path} is a file in the image"),
    (r'exec: "": ', "the command is empty"),
    (
        r'exec: "(?P<path>.+)": executable file not found',
        "{path} is not in the image, or not in its PATH",
    ),
    (r'exec: "(?P<path>.+)": stat .*: (no such file|not a dir)', "{path} is not in the image"),
    (r'exec: "(?P<path>.+)": (permission denied|is a directory)', "{path} is not executable"),
    (
        r'to rootfs at "(?P<path>.+?)": .*: not a directory',
        "cannot mount at {path}: a directory would be mounted over a file, or the reverse",
    ),
    (
        r'to rootfs at "(?P<path>.+?)": .*: read-only file system',
        "cannot mount at {path}: the mount point does not exist, and its parent mount is read-only",
    ),
    (r"open /proc/sys/(?P<sysctl>\S+): no such file", "this node's kernel has no sysctl {sysctl}"),
    (r"setting rlimit", "its ulimits exceed what this node allows"),
    (
        r'no runtime for "warren-ulimits"',
        "containerd on this node is not configured for ulimits; run site.yml",
    ),
    (r"write /proc/sys/(?P<sysctl>\S+): ", "invalid value for sysctl {sysctl}"),
    (r"environment variable.* empty", "env has a variable without a name"),
    (
        r"unable to set memory limit|memory limit too low",
        "the memory limit of {memory} is too low to start the container",
    ),
)
"""The patterns of containerd and runc errors for a start or exec, each with our message."""
_CRUN_AS_RUNC = (
    (r"cannot find `` in", 'exec: "": '),
    (r"executable file `(.+)` not found in \$PATH", r'exec: "\1": executable file not found'),
    (r"executable file `(.+)` not found", r'exec: "\1": stat \1: no such file'),
    (r"the path `(.+)` (is not a regular|exists but)", r'exec: "\1": permission denied'),
    (r"chdir to `(.+)`: Not a directory", r"init: mkdir \1: not a directory"),
    (r"mount `.+` to `/?(.+)`: Not a directory", r'to rootfs at "/\1": mount: not a directory'),
    (r"open `(/proc/sys/.+)`: No such file", r"open \1: no such file"),
    (r"write to `(/proc/sys/.+)`: ", r"write \1: "),
    (r"memory limit could be too low|memory limit lower than", "memory limit too low"),
)
"""The patterns of the same errors from crun, each with runc's wording."""
_EMPTY_TEMPLATE = TaskTemplate(image="")
_INNERMOST = (
    "unable to start container process: ",
    "OCI runtime create failed: ",
    "failed to create containerd task: ",
    "failed to setup network for sandbox ",
    "OCI runtime exec failed: exec failed: ",
)


def image_unavailable(image: str, details: str, *, anonymous: bool) -> ImageUnavailable:
    """Returns the error for a failed pull of `image`, based on the runtime's error text."""
    registry = registry_of(image)
    for pattern, reason in _PULL_ERRORS:
        if re.search(pattern, details):
            return ImageUnavailable(f"cannot pull image {image}: registry {registry} {reason}")
    if _CREDENTIALS.search(details):
        kind = ImageUnavailable if anonymous else CredentialsRefused
        problem = "requires credentials" if anonymous else "rejected the credentials"
        return kind(f"cannot pull image {image}: registry {registry} {problem}")
    if _MISSING.search(details):
        return ImageUnavailable(f"image {image} does not exist in its registry")
    if "invalid reference format" in details or "failed to parse" in details:
        return ImageUnavailable(f"{image} is not a valid image name")
    return ImageUnavailable(f"cannot pull image {image}: {_innermost(details)}")


@contextmanager
def translated(action: str, template: TaskTemplate = _EMPTY_TEMPLATE) -> Iterator[None]:
    """Converts gRPC errors to Warren errors.

    `action` names the operation, such as `start web.1`. `template` is the one being started.
    """
    try:
        yield
    except grpc.aio.AioRpcError as error:
        raise _translate(action, error, template) from error


def is_not_found(error: grpc.aio.AioRpcError) -> bool:
    """Returns True if the object does not exist, which counts as success for a removal."""
    details = error.details() or ""
    return error.code() is grpc.StatusCode.NOT_FOUND or details.endswith(": not found")


def is_outcome_unknown(error: grpc.aio.AioRpcError) -> bool:
    """Returns True if the runtime is down or timed out, so that the outcome is unknown."""
    return error.code() in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED)


def unparsable_signal(error: grpc.aio.AioRpcError) -> str:
    """Returns the image's stop signal if the stop failed because the runtime cannot parse it."""
    found = _STOP_SIGNAL.search(error.details() or "")
    return found[1] if found else ""


def is_name_reserved(error: grpc.aio.AioRpcError) -> bool:
    """Returns True if an earlier creation of this sandbox is unfinished or was not cleaned up."""
    return _NAME_RESERVED.search(error.details() or "") is not None


def is_not_running(error: grpc.aio.AioRpcError) -> bool:
    """Returns True if the container has exited or was removed, so no command can run in it."""
    return is_not_found(error) or _NOT_RUNNING.search(error.details() or "") is not None


def is_still_starting(error: grpc.aio.AioRpcError) -> bool:
    """Returns True if the runtime has not finished aborting a canceled start."""
    return "is in starting state" in (error.details() or "")


def is_shim_gone(error: grpc.aio.AioRpcError) -> bool:
    """Returns True if the shim disconnected because the container exited during the kill."""
    return "ttrpc: closed" in (error.details() or "")


def is_platform_mismatch(error: grpc.aio.AioRpcError) -> bool:
    """Returns True if the image exists, but not for this host's platform."""
    return "no match for platform in manifest" in (error.details() or "")


def is_base_layer_missing(error: grpc.aio.AioRpcError) -> bool:
    """Returns True if a layer was deleted before the pull could unpack the next one onto it."""
    return _BASE_GONE.search(error.details() or "") is not None


def is_network_missing(error: grpc.aio.AioRpcError) -> bool:
    """Returns True if the runtime has not loaded the CNI configuration yet."""
    return "cni plugin not initialized" in (error.details() or "")


def is_out_of_addresses(error: grpc.aio.AioRpcError) -> bool:
    """Returns True if every address of the node's task subnet is in use."""
    return "no IP addresses available" in (error.details() or "")


def failure_reason(details: str, template: TaskTemplate = _EMPTY_TEMPLATE) -> str:
    """Returns a user-facing reason for a failed start or exec, from the runtime's error text."""
    text = _as_runc(_innermost(details))
    for pattern, sentence in _START_ERRORS:
        found = re.search(pattern, text)
        if found:
            named = found.groupdict()
            if "sysctl" in named:
                named["sysctl"] = named["sysctl"].replace("/", ".")
            return sentence.format(**_template_values(template), **named)
    return text


def _as_runc(text: str) -> str:
    for pattern, words in _CRUN_AS_RUNC:
        if found := re.search(pattern, text):
            return found.expand(words)
    return text


def _template_values(template: TaskTemplate) -> dict[str, str]:
    """Returns the template values that the runtime's errors do not include."""
    user, _, group = template.user.partition(":")
    return {
        "account": template.user,
        "user": f"user {user}" if user else "the image's default user",
        "group": f"group {group}" if group else "the image's default group",
        "working_dir": template.working_dir or "of the image",
        "memory": format_bytes(template.resources.limits.memory),
    }


def _translate(
    action: str, error: grpc.aio.AioRpcError, template: TaskTemplate
) -> DriverError | DeadlineExceeded:
    details = error.details() or ""
    if sandbox_image := _SANDBOX_IMAGE.search(details):
        cause = image_unavailable(sandbox_image[1], details, anonymous=True)
        return DriverError(f"cannot {action}: the sandbox image is missing; run site.yml ({cause})")
    absent = _IMAGE_ABSENT.search(details)
    if absent:
        return ImageUnavailable(f"image {absent[1]} is not on this node")
    match error.code():
        case grpc.StatusCode.UNAVAILABLE:
            return RuntimeUnavailable(f"cannot {action}: the container runtime is not responding")
        case grpc.StatusCode.DEADLINE_EXCEEDED if action.startswith("run "):
            return DeadlineExceeded(f"cannot {action}: the command timed out")
        case grpc.StatusCode.DEADLINE_EXCEEDED:
            return RuntimeUnavailable(f"cannot {action}: the container runtime timed out")
        case _:
            return DriverError(f"cannot {action}: {failure_reason(details, template)}")


def _innermost(details: str) -> str:
    """Returns the useful part of a Go error chain, on one line."""
    text = " ".join(details.split()).removesuffix(": unknown")
    for marker in _INNERMOST:
        _, found, rest = text.rpartition(marker)
        if found:
            return rest
    return text or "the runtime gave no reason"
