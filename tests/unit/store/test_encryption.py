"""Tests encrypting and decrypting secrets, including the cases where decryption must fail."""

from collections.abc import Callable
from dataclasses import replace

import pytest
from warren.model.errors import FailedPrecondition
from warren.model.secrets import SecretKeys, SecretVersion
from warren.store import encryption
from warren.store.encryption import SecretCipher
from warren.testing.builders import NOON, a_secret, a_state

KEYS = encryption.new_keys("c1", NOON)
SEALER = SecretCipher("c1", KEYS)
VALUE = b"correct horse battery staple"
SEALED = SEALER.seal("db", 1, VALUE, NOON)


def test_a_secret_round_trips() -> None:
    assert SecretCipher("c1", KEYS).open("db", SEALED) == VALUE
    assert (SEALED.number, SEALED.size, SEALED.created_at) == (1, len(VALUE), NOON)


def test_two_versions_of_one_value_have_nothing_but_the_digest_in_common() -> None:
    other = SEALER.seal("db", 2, VALUE, NOON)

    assert other.digest == SEALED.digest
    assert other.data[:8] != SEALED.data[:8]
    assert other.key.data != SEALED.key.data


def test_digests_depend_on_the_cluster_and_the_name() -> None:
    other = SecretCipher("c1", encryption.new_keys("c1", NOON))

    assert SEALER.digest("db", VALUE) == SEALED.digest
    assert SEALER.digest("db2", VALUE) != SEALED.digest
    assert SEALER.digest("db", VALUE[:-1]) != SEALED.digest
    assert other.digest("db", VALUE) != SEALED.digest


def flipped(data: bytes) -> bytes:
    return bytes([data[0] ^ 1]) + data[1:]


@pytest.mark.parametrize(
    "tamper",
    [
        lambda v: replace(v, data=flipped(v.data)),
        lambda v: replace(v, data=v.data[:-1]),
        lambda v: replace(v, data=b""),
        lambda v: replace(v, nonce=flipped(v.nonce)),
        lambda v: replace(v, nonce=b""),
        lambda v: replace(v, digest=flipped(v.digest)),
        lambda v: replace(v, key=replace(v.key, data=flipped(v.key.data))),
        lambda v: replace(v, key=replace(v.key, nonce=flipped(v.key.nonce))),
        lambda v: replace(v, key=SEALER.seal("db", 1, VALUE, NOON).key),
    ],
)
def test_an_altered_version_cannot_be_decrypted(
    tamper: Callable[[SecretVersion], SecretVersion],
) -> None:
    with pytest.raises(FailedPrecondition) as error:
        SEALER.open("db", tamper(SEALED))

    assert str(error.value) == (
        "secret db version 1 cannot be decrypted: it was altered or is corrupt"
    )
    assert error.value.__cause__ is None


def test_a_version_cannot_be_decrypted_as_another_one() -> None:
    with pytest.raises(FailedPrecondition, match="secret db version 2 cannot be decrypted"):
        SEALER.open("db", replace(SEALED, number=2))
    with pytest.raises(FailedPrecondition, match="secret api version 1 cannot be decrypted"):
        SEALER.open("api", SEALED)


def test_a_key_of_another_cluster_decrypts_nothing() -> None:
    with pytest.raises(FailedPrecondition, match="the hash key for secrets cannot be decrypted"):
        SecretCipher("c2", KEYS)
    strange = SecretCipher("c1", encryption.new_keys("c1", NOON))
    with pytest.raises(FailedPrecondition, match="its key is not in the cluster"):
        strange.open("db", SEALED)


@pytest.mark.parametrize("shown", [KEYS, SEALED, a_state(secrets=[a_secret()])])
def test_keys_and_values_do_not_appear_in_repr(shown: object) -> None:
    text = repr(shown)

    for hidden in (KEYS.keys[0].key, SEALED.data, SEALED.key.data, SEALED.digest, b"sealed"):
        assert repr(hidden)[2:-1] not in text


def test_all_secrets_of_a_state_are_verified() -> None:
    secret = replace(a_secret(), versions=(SEALED,))
    state = replace(a_state(secrets=[secret]), secret_keys=KEYS)
    altered = replace(secret, versions=(replace(SEALED, data=flipped(SEALED.data)),))

    assert (
        encryption.find_corrupt_secrets(state) == encryption.find_corrupt_secrets(a_state()) == ()
    )
    assert encryption.find_corrupt_secrets(
        replace(state, secrets={"api": secret, "db": altered})
    ) == (
        "secret api version 1 cannot be decrypted: it was altered or is corrupt",
        "secret db version 1 cannot be decrypted: it was altered or is corrupt",
    )
    assert encryption.find_corrupt_secrets(replace(state, secret_keys=None)) == (
        "the state has secrets but no key to decrypt them",
    )
    other = replace(KEYS, hash_key=replace(KEYS.hash_key, data=flipped(KEYS.hash_key.data)))
    assert encryption.find_corrupt_secrets(replace(state, secret_keys=other)) == (
        "the hash key for secrets cannot be decrypted: it was altered or is corrupt",
    )


def test_keys_depend_only_on_the_random_source() -> None:
    drawn: list[int] = []

    def chance(count: int) -> bytes:
        drawn.append(count)
        return bytes([len(drawn)]) * count

    keys: SecretKeys = encryption.new_keys("c1", NOON, chance)

    assert sorted(drawn) == [8, 12, 32, 32]
    assert keys.keys[0].key == bytes([drawn.index(32) + 1]) * 32


def test_the_same_value_replaces_only_a_corrupt_version() -> None:
    corrupt = replace(SEALED, data=flipped(SEALED.data))

    repaired = SEALER.successor(corrupt, "db", VALUE, NOON)

    assert SEALER.successor(SEALED, "db", VALUE, NOON) is None
    assert repaired is not None
    assert (repaired.number, SEALER.open("db", repaired)) == (2, VALUE)
