"""Converts credentials, join tokens and keys to plain data."""

from typing import Any

from warren.model import units
from warren.model.accesses import Access, ProviderLogin
from warren.model.views import (
    AutolockView,
    JoinTokenView,
    SecretKeysView,
)


def secret_keys(view: SecretKeysView) -> dict[str, Any]:
    """Returns metadata on the key that encrypts secrets, never the key itself."""
    return {
        "id": view.id,
        "created_at": units.format_time(view.created_at),
        "versions": view.versions,
        "left": view.left,
    }


def autolock(view: AutolockView) -> dict[str, Any]:
    """Returns whether autolock is enabled and which managers are locked, never the unlock key."""
    return {
        "enabled": view.lock is not None,
        "since": units.format_time(view.lock.created_at) if view.lock is not None else None,
        "managers": [
            {"name": each.name, "locked": each.locked if each.answered else None}
            for each in view.managers
        ],
    }


def access(found: Access) -> dict[str, Any]:
    """Returns a user's credential."""
    return {
        "id": found.id,
        "name": found.name,
        "role": found.role.value,
        "issued_at": units.format_time(found.issued_at),
        "issued_by": found.issued_by,
        "expires_at": units.format_time(found.expires_at),
        "revoked": found.revoked,
        "kind": "token" if found.token_hash else "certificate",
        **({"controls": list(found.controls)} if found.controls else {}),
        **({"stacks": list(found.stacks)} if found.stacks else {}),
        **({"not_after": units.format_time(found.not_after)} if found.not_after else {}),
        **({"login": _login(found.login)} if found.login else {}),
        **({"issued_with": found.issued_with} if found.issued_with else {}),
    }


def _login(login: ProviderLogin) -> dict[str, str]:
    return {"provider": login.provider, "issuer": login.issuer, "sub": login.sub}


def join_token(view: JoinTokenView) -> dict[str, Any]:
    """Returns a join token. The token itself is included only right after its creation."""
    return {
        "id": view.id,
        "role": view.role.value,
        "created_at": units.format_time(view.created_at),
        "expires_at": units.format_time(view.expires_at),
        **({"token": view.token} if view.token else {}),
    }
