"""Tests the parsing of a `users_secret` in the forms that people write and save it."""

import pytest
from warren.core.edge import passwords

from tests.harness.password_hashes import APR1, BCRYPT, SHA256, SHA512

CLEAN = f"ann:{BCRYPT}\nbö:{SHA512}\ncy:p:w $x\n"


@pytest.mark.parametrize(
    "data",
    [
        CLEAN.replace("\n", "\r\n").encode(),
        CLEAN.encode("utf-8-sig"),
        CLEAN.encode("utf-16"),
        f"# Staff\n\n{CLEAN}".rstrip().encode(),
        CLEAN.replace(BCRYPT, f"{BCRYPT} ").replace(SHA512, f"{SHA512}:a comment").encode(),
    ],
)
def test_another_way_to_save_the_file_gives_the_same_users(data):
    users = passwords.parse("staff", 1, data)

    assert (users, users.problem) == (passwords.parse("staff", 1, CLEAN.encode()), "")
    assert [each.user for each in users.hashes] == ["ann", "bö"]


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        (APR1, "has an Apache MD5 (apr1) hash: use bcrypt (htpasswd -B) or SHA-crypt"),
        ("{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=", "has a SHA-1 hash"),
        ("{SSHA512}abc", "has an LDAP-style value"),
        ("$1$abcdefgh$irWbblnpmw.5z7wgBnprh0", "has an MD5-crypt hash"),
        ("$argon2id$v=19$m=65536,t=3,p=4$c2FsdA$aGFzaA", "has an Argon2 hash"),
        ("$y$j9T$salt$hash", "has a yescrypt hash"),
        ("pbkdf2_sha256$600000$salt$hash", "has a PBKDF2 hash"),
        (f"realm:{'0a' * 16}", "has an htdigest hash"),
        (f"$new$salt${'a' * 30}", "has a hash of an unknown kind"),
        (BCRYPT.replace("$", "$$"), "has a hash with doubled $ signs, as in Compose files"),
        (BCRYPT[:-1], "has a malformed or truncated bcrypt hash"),
        (SHA256[:-1], "has a malformed or truncated SHA-crypt hash"),
        (BCRYPT.replace("$05$", "$14$"), "has a bcrypt cost of 14, and the limit is 12"),
        (SHA256.replace("6000", "900000"), "has 900000 SHA-crypt rounds, and the limit is 700000"),
    ],
)
def test_an_unsupported_hash_is_named_and_skipped(value, reason):
    users = passwords.parse("staff", 1, f"ann:secret\nbob:{value}\n".encode())

    assert users.problem.startswith(f"line 2 of secret staff {reason}")
    assert value not in users.problem
    assert users == passwords.parse("staff", 1, b"ann:secret")


@pytest.mark.parametrize(("cost", "limit"), [("05", 4000), ("10", 109), ("12", 27)])
def test_the_number_of_hashes_is_limited_by_their_cost(cost, limit):
    value = BCRYPT.replace("$05$", f"${cost}$")
    users = passwords.parse("staff", 1, "".join(f"u{n}:{value}\n" for n in range(4001)).encode())

    assert len(users.hashes) == limit
    assert users.problem.startswith(
        f"line {limit + 1} of secret staff exceeds the limit of {limit}"
    )
