"""Builds identities whose files hold plain words instead of PEM."""

from datetime import UTC, datetime, timedelta

from warren.model.identities import StoredIdentity, TaskIdentity

ISSUED_AT = datetime(2026, 1, 1, tzinfo=UTC)


def a_stored_identity(number: int = 1) -> StoredIdentity:
    """Returns an identity with the files `cert1`, `key1` and `ca1`, which lasts seven days."""
    return StoredIdentity(
        identity=TaskIdentity(
            certificate=f"cert{number}",
            key=f"key{number}",
            trusted_cas=f"ca{number}",
            expires_at=ISSUED_AT + timedelta(days=7),
        ),
        public_key="public",
        signer="ab",
        aliases=("www",),
        issued_at=ISSUED_AT,
        received_at=ISSUED_AT,
    )
