"""Defines backup targets: the location, password and credentials of restic repositories.

A target is stored as JSON in a secret. restic runs as root on the nodes, so a target can name
neither a program nor a file of the host. Messages never quote a credential.
"""

import json
import re
from collections.abc import Mapping
from dataclasses import asdict, field, fields

from warren.model import manifest
from warren.model.errors import InvalidInput
from warren.model.records import dataclass
from warren.model.services import Secret

VARIABLES = (
    *("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_DEFAULT_REGION"),
    *("AZURE_ACCOUNT_NAME", "AZURE_ACCOUNT_KEY", "AZURE_ACCOUNT_SAS"),
    *("B2_ACCOUNT_ID", "B2_ACCOUNT_KEY", "RESTIC_REST_USERNAME", "RESTIC_REST_PASSWORD"),
    *("RESTIC_COMPRESSION", "RESTIC_PACK_SIZE", "HTTPS_PROXY"),
)
_HOST = r"(?:\w[\w.-]*|\[[0-9a-fA-F:]+\])"
_USER = r"(?:\w[\w.-]*@)?"
_FORMS = {
    "s3": (rf"(?:https?://)?{_HOST}(?::\d+)?/[^/].*", "s3:https://HOST/BUCKET"),
    "sftp": (rf"//{_USER}{_HOST}(?::\d+)?/.+|{_USER}\w[\w.-]*:.+", "sftp:USER@HOST:/PATH"),
    "rest": (rf"https?://{_HOST}(?::\d+)?(?:/.*)?", "rest:https://HOST/PATH"),
    "b2": (r"[\w-]+:.+", "b2:BUCKET:PATH"),
    "azure": (r"[\w-]+:/.*", "azure:CONTAINER:/PATH"),
}
"""The pattern and an example of the rest of a repository, by scheme."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BackupTarget:
    """A place for restic repositories."""

    repository: str
    password: Secret = field(repr=False)
    env: Mapping[str, Secret] = field(default_factory=dict, repr=False)
    ca_certificate: str = ""
    """The PEM certificate of a private CA."""
    ssh_key: Secret = field(default=Secret(""), repr=False)
    known_hosts: str = ""
    """The SFTP server's host keys, in the format of OpenSSH."""

    def location(self, name: str = "") -> str:
        """Returns the repository of a volume, or the target's own."""
        return f"{self.repository.rstrip('/')}/{name}" if name else self.repository


def encode(target: BackupTarget, path: str) -> bytes:
    """Returns the secret's value. Raises InvalidInput if the target is invalid."""
    _check(target, path)
    values = asdict(target)
    own = {each.name: values[each.name] for each in fields(BackupTarget)}
    return json.dumps(own, sort_keys=True).encode()


def decode(value: bytes, path: str) -> BackupTarget:
    """Returns the target in a secret's value. Raises InvalidInput if it is invalid."""
    try:
        data = json.loads(value)
    except (ValueError, RecursionError):
        data = None
    if not isinstance(data, dict):
        raise InvalidInput("must be a JSON object with repository and password", path=path)
    target = manifest.parse(BackupTarget, data, path)[0]
    _check(target, path)
    return target


def _check(target: BackupTarget, path: str) -> None:
    scheme, _, rest = target.repository.partition(":")
    if re.search(r"//[^/]*:[^/]*@", target.repository):
        raise InvalidInput("must not contain a password: put it in env", path=f"{path}.repository")
    if scheme not in _FORMS or not (rest.isprintable() and re.fullmatch(_FORMS[scheme][0], rest)):
        forms = _FORMS[scheme][1:] if scheme in _FORMS else [each[1] for each in _FORMS.values()]
        message = f"{target.repository!r} must have the form {' or '.join(forms)}"
        raise InvalidInput(message, path=f"{path}.repository")
    if len(target.password) < 8 or not target.password.isprintable():
        raise InvalidInput("must be one line of at least 8 characters", path=f"{path}.password")
    for name, value in target.env.items():
        if name not in VARIABLES:
            message = f"is not supported: valid variables are {', '.join(VARIABLES)}"
            raise InvalidInput(message, path=f"{path}.env.{name}")
        if not value.isprintable():
            raise InvalidInput("must be one line", path=f"{path}.env.{name}")
    for name in ("ssh_key", "known_hosts"):
        if bool(getattr(target, name)) != (scheme == "sftp"):
            rule = "is required by" if scheme == "sftp" else "is only valid for"
            raise InvalidInput(f"{rule} an sftp repository", path=f"{path}.{name}")
    if target.ca_certificate and "-----BEGIN CERTIFICATE-----" not in target.ca_certificate:
        raise InvalidInput("must be the text of a PEM certificate", path=f"{path}.ca_certificate")
