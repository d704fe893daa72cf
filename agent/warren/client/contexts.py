"""Manages context files, which tell a control node how to reach a cluster.

`~/.config/warren/contexts/<name>.yml` holds the endpoints, the CA certificate, and the user's
certificate and private key, so its mode is 0600. `~/.config/warren/current-context` holds the name
of the active context. `WARREN_CONFIG_DIR` overrides the directory.

The private key is generated locally and never leaves the machine. Only a certificate signing
request is sent to the cluster.

A context without a key is public. It lists the gateways at which its users sign in (see `login`).
"""

import os
import re
import tempfile
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

from warren.model.errors import InvalidInput, NotFound, WarrenError


@dataclass(frozen=True, slots=True, kw_only=True)
class Context:
    """The endpoints and credentials for one cluster. Certificates are PEM."""

    cluster: str
    endpoints: tuple[str, ...]
    ca_cert: str
    client_cert: str = ""
    client_key: str = ""
    gateways: tuple[str, ...] = ()
    """The URLs for signing in. Only a context without a key needs them."""
    renew_at: str = ""
    """The time to renew the certificate, in ISO 8601, or empty if it cannot be renewed."""
    mark: str = ""
    """The fingerprint of the CA and the managers at issue time. See
    `api/context_fingerprint.py`.
    """


def directory() -> Path:
    """Returns the configuration directory that holds the contexts."""
    if override := os.environ.get("WARREN_CONFIG_DIR"):
        return Path(override)
    try:
        return Path.home() / ".config" / "warren"
    except RuntimeError:  # A container's user may have no passwd entry.
        raise InvalidInput("this user has no home directory: set WARREN_CONFIG_DIR") from None


def path_of(name: str) -> Path:
    """Returns the path of a context's file."""
    if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]{0,99}", name):
        raise InvalidInput(f"{name!r} is not a valid context name")
    return directory() / "contexts" / f"{name}.yml"


def credential_path(name: str) -> Path:
    """Returns the path of the credential that `warren login` stores for a context."""
    return directory() / "credentials" / path_of(name).with_suffix(".json").name


def names() -> tuple[str, ...]:
    """Returns the sorted names of all contexts."""
    return tuple(sorted(path.stem for path in (directory() / "contexts").glob("*.yml")))


def current() -> str:
    """Returns the name of the current context, or an empty string."""
    try:
        return (directory() / "current-context").read_text().strip()
    except (OSError, InvalidInput):
        return ""


def use(name: str) -> None:
    """Sets the current context."""
    if not path_of(name).exists():
        raise _not_found_error(name)
    write_private(directory() / "current-context", name + "\n")


def load(name: str) -> Context:
    """Loads a context by name. Raises NotFound if it is missing, InvalidInput if it is invalid."""
    path = path_of(name)
    if not path.exists():
        raise _not_found_error(name)
    return read(path)


def read(path: Path) -> Context:
    """Reads a context file. Raises InvalidInput with the path if it is unreadable or invalid."""
    try:
        text = path.read_text()
    except OSError as error:
        raise InvalidInput(f"cannot read: {error.strerror}", path=str(path)) from error
    return _parse(text, path)


def save(name: str, context: Context) -> None:
    """Writes the context's file atomically."""
    write_private(path_of(name), to_text(context))


def to_text(context: Context) -> str:
    """Returns the context as YAML, in the format of a context file."""
    import yaml

    values = {key: value for key, value in asdict(context).items() if value}
    text: str = yaml.safe_dump({**values, "endpoints": list(context.endpoints)}, sort_keys=False)
    return text


def exists(name: str) -> bool:
    """Returns whether there is a context or a pending key of this name."""
    return path_of(name).exists() or _pending_key(name).exists()


def remove(name: str) -> bool:
    """Removes a context, its pending key and its sign-in. Returns False if none existed."""
    found = False
    for path in (path_of(name), _pending_key(name), credential_path(name)):
        if path.exists():
            path.unlink()
            found = True
    if current() == name:
        (directory() / "current-context").unlink()
    return found


def load_pending_key(name: str) -> str:
    """Returns the PEM key of a pending certificate request, or an empty string."""
    try:
        return _pending_key(name).read_text()
    except FileNotFoundError:
        return ""


def save_pending_key(name: str, key: str) -> None:
    """Stores the key of a certificate request until the certificate is issued."""
    write_private(_pending_key(name), key)


def forget_pending_key(name: str) -> None:
    """Deletes the pending key once its certificate has been issued."""
    _pending_key(name).unlink(missing_ok=True)


def _pending_key(name: str) -> Path:
    return path_of(name).with_suffix(".key")


def _parse(text: str, path: Path) -> Context:
    import yaml

    from warren.model import yaml_errors

    with yaml_errors.explained(text, str(path)):
        data = yaml.load(text, Loader=getattr(yaml, "CSafeLoader", yaml.SafeLoader))
    if not isinstance(data, dict):
        raise InvalidInput("is not a context file", path=str(path))
    public = Context(
        cluster=_text(data, "cluster", path),
        endpoints=_texts(data, "endpoints", "host:port", path),
        ca_cert=_text(data, "ca_cert", path),
    )
    if "gateways" in data and not data.keys() & {"client_cert", "client_key"}:
        return replace(public, gateways=_texts(data, "gateways", "https:// URLs", path))
    return replace(
        public,
        client_cert=_text(data, "client_cert", path),
        client_key=_text(data, "client_key", path),
        renew_at=str(data.get("renew_at") or ""),
        mark=str(data.get("mark") or ""),
    )


def _text(data: dict[str, Any], key: str, path: Path) -> str:
    value = data.get(key)
    if not isinstance(value, str) or not value:
        raise InvalidInput(f"{key} is missing", path=str(path))
    return value


def _texts(data: dict[str, Any], key: str, form: str, path: Path) -> tuple[str, ...]:
    value = data.get(key)
    if not isinstance(value, list) or not value or not all(isinstance(e, str) for e in value):
        raise InvalidInput(f"{key} must be a list of {form}", path=str(path))
    return tuple(value)


def _not_found_error(name: str) -> WarrenError:
    known = ", ".join(names()) or "none"
    return NotFound(f"context {name} not found in {directory()} (available: {known})")


def write_private(path: Path, text: str) -> None:
    """Writes a file atomically. It is never readable by anyone but its owner."""
    path.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
    descriptor, temporary = tempfile.mkstemp(dir=path.parent, prefix=f".{path.name}.")
    try:
        with os.fdopen(descriptor, "w") as file:
            file.write(text)
        Path(temporary).replace(path)
    except BaseException:
        Path(temporary).unlink(missing_ok=True)
        raise
