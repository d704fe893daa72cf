"""Encrypts secrets with AES-256-GCM, using a data key per version that a cluster KEK wraps.

    value     encrypted with its data key   bound to the cluster, name and version number
    data key  wrapped by a KEK              bound to the same, and to its purpose
    hash key  wrapped by a KEK              bound to the cluster
    digest    HMAC-SHA256 with the hash key, over the name and value

All keys are 256 random bits. Data that was altered or swapped fails to decrypt, with a one-line
error that names the version and never its content. See docs/internals/design/secrets.md for the
design.
"""

import hashlib
import hmac
import os
from collections.abc import Callable, Iterator
from contextlib import suppress
from datetime import datetime

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from warren.model.errors import FailedPrecondition
from warren.model.secrets import KeyEncryptionKey, SecretKeys, SecretVersion, WrappedKey
from warren.state.cluster import ClusterState

KEY_BYTES = 32
NONCE_BYTES = 12
RandomBytes = Callable[[int], bytes]
"""A function that returns the given number of random bytes."""


def new_keys(cluster_id: str, now: datetime, random_bytes: RandomBytes = os.urandom) -> SecretKeys:
    """Creates the keys for a cluster that has no secrets yet."""
    kek = new_kek(random_bytes(8).hex(), now, random_bytes)
    hash_key = _wrap(
        kek, random_bytes(KEY_BYTES), associated_data("hash-key", cluster_id), random_bytes
    )
    return SecretKeys(keys=(kek,), hash_key=hash_key)


def new_kek(name: str, now: datetime, random_bytes: RandomBytes = os.urandom) -> KeyEncryptionKey:
    """Creates a random key-encryption key with the given name."""
    return KeyEncryptionKey(id=name, key=random_bytes(KEY_BYTES), created_at=now)


class SecretCipher:
    """Encrypts and decrypts secrets with the keys of one cluster state."""

    def __init__(
        self, cluster_id: str, keys: SecretKeys, random_bytes: RandomBytes = os.urandom
    ) -> None:
        self._cluster_id = cluster_id
        self._keys = {kek.id: kek for kek in keys.keys}
        self._newest = keys.keys[-1]
        self._random_bytes = random_bytes
        self._hash_key = self._unwrap(
            keys.hash_key, associated_data("hash-key", cluster_id), "the hash key for secrets"
        )

    def seal(self, name: str, number: int, value: bytes, now: datetime) -> SecretVersion:
        """Returns a new, encrypted version of a secret."""
        key, nonce = self._random_bytes(KEY_BYTES), self._random_bytes(NONCE_BYTES)
        binding = self._binding(name, number)
        return SecretVersion(
            number=number,
            created_at=now,
            size=len(value),
            digest=self.digest(name, value),
            key=_wrap(self._newest, key, associated_data("data-key", *binding), self._random_bytes),
            nonce=nonce,
            data=AESGCM(key).encrypt(nonce, value, associated_data("secret", *binding)),
        )

    def successor(
        self, newest: SecretVersion | None, name: str, value: bytes, now: datetime
    ) -> SecretVersion | None:
        """Returns the next version for the value, or None if the latest already has it."""
        if newest is None:
            return self.seal(name, 1, value, now)
        if hmac.compare_digest(newest.digest, self.digest(name, value)):
            with suppress(FailedPrecondition):  # The same value repairs a corrupt version.
                self.open(name, newest)
                return None
        return self.seal(name, newest.number + 1, value, now)

    def open(self, name: str, version: SecretVersion) -> bytes:
        """Returns the decrypted value. Raises FailedPrecondition if the version was altered."""
        what, binding = _describe(name, version.number), self._binding(name, version.number)
        key = self._unwrap(version.key, associated_data("data-key", *binding), what)
        value = decrypt(key, version.nonce, version.data, associated_data("secret", *binding), what)
        if not hmac.compare_digest(self.digest(name, value), version.digest):
            raise _altered(what)
        return value

    def reseal(self, name: str, version: SecretVersion) -> SecretVersion:
        """Returns the same version with a new data key, wrapped by the newest KEK."""
        value = self.open(name, version)
        return self.seal(name, version.number, value, version.created_at)

    def rewrapped_hash_key(self) -> WrappedKey:
        """Returns the unchanged hash key, wrapped by the newest KEK."""
        binding = associated_data("hash-key", self._cluster_id)
        return _wrap(self._newest, self._hash_key, binding, self._random_bytes)

    def digest(self, name: str, value: bytes) -> bytes:
        """Returns the keyed hash that is used to detect equal values."""
        return hmac.digest(self._hash_key, associated_data(name) + value, hashlib.sha256)

    def _binding(self, name: str, number: int) -> tuple[str, str, str]:
        return self._cluster_id, name, str(number)

    def _unwrap(self, wrapped: WrappedKey, binding: bytes, what: str) -> bytes:
        kek = self._keys.get(wrapped.kek)
        if kek is None:
            raise FailedPrecondition(f"{what} cannot be decrypted: its key is not in the cluster")
        return decrypt(kek.key, wrapped.nonce, wrapped.data, binding, what)


def find_corrupt_secrets(state: ClusterState) -> tuple[str, ...]:
    """Returns an error message for each secret version that fails to decrypt, sorted by name.

    Nothing can be checked if the keys are locked.
    """
    keys = state.secret_keys
    if state.cluster is None or not state.secrets or (keys is not None and keys.lock is not None):
        return ()
    if keys is None:
        return ("the state has secrets but no key to decrypt them",)
    try:
        cipher = SecretCipher(state.cluster.id, keys)
    except FailedPrecondition as error:
        return (str(error),)
    return tuple(_decryption_errors(cipher, state))


def _decryption_errors(cipher: SecretCipher, state: ClusterState) -> Iterator[str]:
    for name, secret in sorted(state.secrets.items()):
        for version in secret.versions:
            try:
                cipher.open(name, version)
            except FailedPrecondition as error:
                yield str(error)


def _wrap(
    kek: KeyEncryptionKey, key: bytes, binding: bytes, random_bytes: RandomBytes
) -> WrappedKey:
    nonce = random_bytes(NONCE_BYTES)
    return WrappedKey(kek=kek.id, nonce=nonce, data=AESGCM(kek.key).encrypt(nonce, key, binding))


def decrypt(key: bytes, nonce: bytes, data: bytes, binding: bytes, what: str) -> bytes:
    """Returns the plaintext, or raises a FailedPrecondition that names `what`."""
    try:
        return AESGCM(key).decrypt(nonce, data, binding)
    except (InvalidTag, ValueError):
        # The cause is dropped because a traceback that shows local variables would reveal keys.
        raise _altered(what) from None


def _altered(what: str) -> FailedPrecondition:
    return FailedPrecondition(f"{what} cannot be decrypted: it was altered or is corrupt")


def _describe(name: str, number: int) -> str:
    return f"secret {name} version {number}"


def associated_data(*words: str) -> bytes:
    """Returns the words as associated data. No word contains NUL, so the result is unambiguous."""
    return b"".join(word.encode() + b"\0" for word in words)
