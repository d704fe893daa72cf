from dataclasses import replace

from warren.core.federation import credentials, stream_problems
from warren.model.catalogs import Catalog
from warren.model.peerings import DialerCredential
from warren.model.services import Secret
from warren.testing.federation_builders import a_peering

OLD, NEW = (f"-----BEGIN CERTIFICATE-----\n{x}\n-----END CERTIFICATE-----\n" for x in "AB")
CREDENTIAL = DialerCredential(
    managers=("a:1", "given:1"), ca_certificates=OLD, certificate="", key=Secret("")
)
WEST = replace(a_peering(), credential=CREDENTIAL)
BEFORE = Catalog(cluster_id="c2", managers=("a:1",), ca_certificates=OLD)


def test_listed_managers_are_replaced_and_others_are_kept() -> None:
    followed = credentials.follow(CREDENTIAL, BEFORE, replace(BEFORE, managers=("b:1",)))

    assert followed == replace(CREDENTIAL, managers=("b:1", "given:1"))


def test_a_new_ca_is_trusted_at_once_and_renewal_is_due_when_it_signs() -> None:
    trust, users = (replace(BEFORE, ca_certificates=each) for each in (OLD + NEW, NEW + OLD))

    followed = credentials.follow(CREDENTIAL, BEFORE, users)

    assert followed.ca_certificates == OLD + NEW
    assert [credentials.has_other_signer(followed, each) for each in (trust, users)] == [
        False,
        True,
    ]


def test_the_old_ca_is_dropped_once_it_has_signed_nothing_in_use() -> None:
    renewed = replace(CREDENTIAL, ca_certificates=NEW + OLD)

    followed = credentials.follow(renewed, BEFORE, replace(BEFORE, ca_certificates=NEW))

    assert followed.ca_certificates == NEW


def test_silence_does_not_replace_a_known_reason() -> None:
    known = [each("west") for each in (stream_problems.refused, stream_problems.paused)]
    dropped = stream_problems.dropped("west", "it is malformed")

    found = [stream_problems.while_silent(WEST, each) for each in (*known, dropped)]

    assert found == [*known, "cannot reach the managers of west at a:1, given:1"]


def test_silence_during_a_ca_rotation_names_the_likely_remedy() -> None:
    rotating = replace(WEST, credential=replace(CREDENTIAL, ca_certificates=OLD + NEW))

    assert stream_problems.while_silent(rotating, "").endswith("accept a new invitation")
