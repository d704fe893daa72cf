"""Loads etcd.toml, which holds a manager's etcd endpoints and credentials.

The `store` role writes the file. It gives access to etcd, but does not select the engine.
"""

import re
import tomllib
from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from warren.model.errors import FailedPrecondition, InvalidInput

DEFAULT_PORT = 2379
_PREFIX = re.compile(r"[!-~]{1,200}")
_FILES = ("ca_file", "cert_file", "key_file")
_RANGES = {"quota_bytes": (1, 1 << 60), "lease_seconds": (1, 60)}


@dataclass(frozen=True, slots=True, kw_only=True)
class EtcdSettings:
    """The keys of etcd.toml."""

    endpoints: tuple[str, ...]
    """The client URLs in order of preference, each as `scheme://host:port`."""
    prefix: str
    """The key prefix for a new log. An existing log keeps its prefix."""
    ca_file: str = ""
    cert_file: str = ""
    key_file: str = ""
    username: str = ""
    password: str = field(default="", repr=False)
    quota_bytes: int = 2 << 30
    """The backend quota, for versions of etcd that do not report it."""
    lease_seconds: int = 2
    """The time after which etcd considers a silent manager dead."""

    def read_tls_files(self) -> tuple[bytes | None, ...]:
        """Returns the CA certificate, the client certificate and its key, where they are set."""
        try:
            paths = [getattr(self, name) for name in _FILES]
            return tuple(Path(path).read_bytes() if path else None for path in paths)
        except OSError as error:
            raise FailedPrecondition(f"cannot read {error.filename}: {error.strerror}") from error


def load(path: Path) -> EtcdSettings:
    """Raises FailedPrecondition if the file cannot be read, and InvalidInput if it is invalid."""
    try:
        return _parse(tomllib.loads(path.read_text(encoding="utf-8-sig")))
    except FileNotFoundError as error:
        raise FailedPrecondition(
            f"this host has no etcd settings in {path}: set warren_etcd_endpoints or add the "
            "group warren_etcd to the inventory, and run etcd.yml"
        ) from error
    except OSError as error:
        raise FailedPrecondition(f"cannot read {path}: {error.strerror}") from error
    except UnicodeDecodeError as error:
        raise InvalidInput("must be encoded in UTF-8", path=str(path)) from error
    except ValueError as error:
        raise InvalidInput(str(error), path=str(path)) from error


def _parse(values: Mapping[str, Any]) -> EtcdSettings:
    for key, value in values.items():
        _check_type(key, value)
    endpoints = tuple(dict.fromkeys(map(_endpoint, values.get("endpoints", ()))))
    prefix = values.get("prefix", "").rstrip("/")
    if not endpoints:
        raise ValueError("endpoints must list at least one URL")
    if not _PREFIX.fullmatch(prefix):
        raise ValueError("prefix must be up to 200 ASCII characters without spaces: /warren/NAME")
    for first, second in (("cert_file", "key_file"), ("username", "password")):
        if bool(values.get(first)) != bool(values.get(second)):
            raise ValueError(f"{first} and {second} must be set together")
    has_credentials = any(values.get(key) for key in (*_FILES, "password"))
    if has_credentials and any(each.startswith("http:") for each in endpoints):
        raise ValueError("certificates and passwords require endpoints that start with https://")
    return EtcdSettings(**{**values, "endpoints": endpoints, "prefix": prefix})


def _check_type(key: str, value: object) -> None:
    known = [each.name for each in fields(EtcdSettings)]
    if key not in known:
        raise ValueError(f"unknown key {key}; valid keys are {', '.join(known)}")
    if key in _RANGES:
        least, most = _RANGES[key]
        if type(value) is not int or not least <= value <= most:
            raise ValueError(f"{key} must be a number from {least} to {most}")
    elif key == "endpoints":
        if not isinstance(value, list) or not all(isinstance(each, str) for each in value):
            raise ValueError("endpoints must be a list of URLs")
    elif not isinstance(value, str):
        raise ValueError(f"{key} must be a string")


def _endpoint(text: str) -> str:
    """Returns the URL with its scheme and port, which default to https and 2379."""
    invalid = ValueError(f"endpoint {text.rpartition('@')[2]!r} must look like https://HOST:2379")
    try:
        url = urlsplit(text.strip() if "://" in text else f"https://{text.strip()}")
        host, port = url.hostname or "", url.port or DEFAULT_PORT
    except ValueError:
        raise invalid from None
    has_extras = url.username or url.path.strip("/") or url.query
    if url.scheme not in ("http", "https") or has_extras or not re.fullmatch(r"[\w.:-]+", host):
        raise invalid
    return f"{url.scheme}://{f'[{host}]' if ':' in host else host}:{port}"
