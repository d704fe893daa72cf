"""What a container runtime's refusals mean, in the user's words. Text in, errors of ours out.

Called by `containerd.py` alone. Runtimes answer most failures with code UNKNOWN and a chain of Go
errors, so the text is all there is; what is not recognised is shown from its innermost part.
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

_REASONS: tuple[tuple[str, str], ...] = (
    (r"connect: connection refused", "is down: connection refused"),
    (r"no such host", "is not known: its name does not resolve"),
    (r"network is unreachable|no route to host", "is not reachable from this node"),
    (r"i/o timeout|deadline exceeded|TLS handshake timeout", "does not answer: timed out"),
    (r"server gave HTTP response to HTTPS client", "speaks plain HTTP, and HTTPS was expected"),
    (r"x509: certificate signed by unknown authority", "has a certificate of an unknown authority"),
    (r"x509: ", "has a certificate that is not valid for it"),
    (r"50\d (Internal|Bad|Service|Gateway)", "failed with a server error"),
    (r"429 Too Many Requests|toomanyrequests", "refuses more pulls for now: too many requests"),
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
_BASE_GONE = re.compile(r"parent snapshot \S+ does not exist")
_REFUSALS: tuple[tuple[str, str], ...] = (
    (r"no users found", "{user} is not in the /etc/passwd of the image"),
    (
        r"/etc/passwd: no such file",
        "{user} is unknown to the image, which has no /etc/passwd: give a number",
    ),
    (r"no groups found", "{group} is not in the /etc/group of the image"),
    (
        r"/etc/group: no such file",
        "{group} is unknown to the image, which has no /etc/group: give a number",
    ),
    (r"invalid USER value", "user {account} is not USER or USER:GROUP"),
    (r"Cwd must be an absolute path", "working_dir {working_dir} does not begin with /"),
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
        "nothing can be mounted at {path}: a file is where a directory should be, or the reverse",
    ),
    (
        r'to rootfs at "(?P<path>.+?)": .*: read-only file system',
        "nothing can be mounted at {path}: it is in a mount that is read-only and does not have it",
    ),
    (r"open /proc/sys/(?P<sysctl>\S+): no such file", "this node's kernel has no sysctl {sysctl}"),
    (r"setting rlimit", "its ulimits are more than this node can give"),
    (
        r'no runtime for "warren-ulimits"',
        "this node's containerd was not configured for ulimits: site.yml does that",
    ),
    (r"write /proc/sys/(?P<sysctl>\S+): ", "sysctl {sysctl} does not take this value"),
    (r"environment variable.* empty", "env has a variable without a name"),
    (
        r"unable to set memory limit|memory limit too low",
        "the memory limit of {memory} is less than a start takes",
    ),
)
"""What a start or a command was refused for, as containerd and runc say it and as we do."""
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
"""The same refusals in the words of crun."""
_BARE = TaskTemplate(image="")
_INNERMOST = (
    "unable to start container process: ",
    "OCI runtime create failed: ",
    "failed to create containerd task: ",
    "failed to setup network for sandbox ",
    "OCI runtime exec failed: exec failed: ",
)


def image_unavailable(image: str, details: str, *, anonymous: bool) -> ImageUnavailable:
    """Why `image` could not be pulled, from the runtime's error text."""
    registry = registry_of(image)
    for pattern, reason in _REASONS:
        if re.search(pattern, details):
            return ImageUnavailable(f"image {image} cannot be pulled: registry {registry} {reason}")
    if _CREDENTIALS.search(details):
        kind = ImageUnavailable if anonymous else CredentialsRefused
        wants = "wants credentials" if anonymous else "refused the credentials"
        return kind(f"image {image} cannot be pulled: registry {registry} {wants}")
    if _MISSING.search(details):
        return ImageUnavailable(f"image {image} does not exist in its registry")
    if "invalid reference format" in details or "failed to parse" in details:
        return ImageUnavailable(f"{image} is not the name of an image")
    return ImageUnavailable(f"image {image} cannot be pulled: {_innermost(details)}")


@contextmanager
def translated(action: str, template: TaskTemplate = _BARE) -> Iterator[None]:
    """Turn a failed call into an error of ours; `action` says what was wanted: `start web.1`.
    `template` is what was to be started."""
    try:
        yield
    except grpc.aio.AioRpcError as error:
        raise _translate(action, error, template) from error


def is_not_found(error: grpc.aio.AioRpcError) -> bool:
    """What the call was about does not exist: for a removal that is success."""
    details = error.details() or ""
    return error.code() is grpc.StatusCode.NOT_FOUND or details.endswith(": not found")


def is_unanswered(error: grpc.aio.AioRpcError) -> bool:
    """The runtime is away, or too slow: what became of the call is not known."""
    return error.code() in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED)


def unreadable_signal(error: grpc.aio.AioRpcError) -> str:
    """The image's stop signal, if the runtime stopped nothing because it cannot read its name."""
    found = _STOP_SIGNAL.search(error.details() or "")
    return found[1] if found else ""


def is_name_reserved(error: grpc.aio.AioRpcError) -> bool:
    """An earlier try to make this sandbox is not over, or was never cleaned up."""
    return _NAME_RESERVED.search(error.details() or "") is not None


def is_not_running(error: grpc.aio.AioRpcError) -> bool:
    """No command can run in the container: it has ended, or was removed."""
    return is_not_found(error) or _NOT_RUNNING.search(error.details() or "") is not None


def is_still_starting(error: grpc.aio.AioRpcError) -> bool:
    """A start that its caller dropped is not given up yet."""
    return "is in starting state" in (error.details() or "")


def is_shim_gone(error: grpc.aio.AioRpcError) -> bool:
    """A container ended while it was being killed, and its shim hung up."""
    return "ttrpc: closed" in (error.details() or "")


def is_no_build(error: grpc.aio.AioRpcError) -> bool:
    """The image exists, but not for this host's platform."""
    return "no match for platform in manifest" in (error.details() or "")


def is_base_gone(error: grpc.aio.AioRpcError) -> bool:
    """A layer went while the pull was about to unpack the next one on it."""
    return _BASE_GONE.search(error.details() or "") is not None


def is_network_missing(error: grpc.aio.AioRpcError) -> bool:
    """The runtime has not yet seen the CNI configuration."""
    return "cni plugin not initialized" in (error.details() or "")


def refusal(details: str, template: TaskTemplate = _BARE) -> str:
    """Why something cannot run, from the runtime's error text."""
    text = _as_runc(_innermost(details))
    for pattern, sentence in _REFUSALS:
        found = re.search(pattern, text)
        if found:
            named = found.groupdict()
            if "sysctl" in named:
                named["sysctl"] = named["sysctl"].replace("/", ".")
            return sentence.format(**_facts(template), **named)
    return text


def _as_runc(text: str) -> str:
    for pattern, words in _CRUN_AS_RUNC:
        if found := re.search(pattern, text):
            return found.expand(words)
    return text


def _facts(template: TaskTemplate) -> dict[str, str]:
    """What the runtime refuses without naming it."""
    user, _, group = template.user.partition(":")
    return {
        "account": template.user,
        "user": f"user {user}" if user else "the image's own user",
        "group": f"group {group}" if group else "the image's own group",
        "working_dir": template.working_dir or "of the image",
        "memory": format_bytes(template.resources.limits.memory),
    }


def _translate(
    action: str, error: grpc.aio.AioRpcError, template: TaskTemplate
) -> DriverError | DeadlineExceeded:
    details = error.details() or ""
    absent = _IMAGE_ABSENT.search(details)
    if absent:
        return ImageUnavailable(f"image {absent[1]} is not on this node")
    match error.code():
        case grpc.StatusCode.UNAVAILABLE:
            return RuntimeUnavailable(f"cannot {action}: the container runtime does not answer")
        case grpc.StatusCode.DEADLINE_EXCEEDED if action.startswith("run "):
            return DeadlineExceeded(f"cannot {action}: it did not end in time")
        case grpc.StatusCode.DEADLINE_EXCEEDED:
            return RuntimeUnavailable(f"cannot {action}: the container runtime takes too long")
        case _:
            return DriverError(f"cannot {action}: {refusal(details, template)}")


def _innermost(details: str) -> str:
    """The part of a chain of Go errors that a person can use, on one line."""
    text = " ".join(details.split()).removesuffix(": unknown")
    for marker in _INNERMOST:
        _, found, rest = text.rpartition(marker)
        if found:
            return rest
    return text or "the runtime gave no reason"
