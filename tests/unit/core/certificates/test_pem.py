"""Tests that user-provided certificate files are served, or rejected with the cause."""

from collections.abc import Callable
from itertools import permutations

import pytest
from warren.core.certificates import pem
from warren.model.errors import InvalidInput

from tests.harness.certificate_files import HOST, a_bundle, a_leaf, a_pair, openssl

ROOT = a_pair("root")
INTERMEDIATE = a_pair("intermediate", issuer=ROOT)
LEAF = a_leaf(issuer=INTERMEDIATE)
CLEAN = a_bundle(LEAF, INTERMEDIATE, ROOT)
SUPPORTED = "use RSA with at least 2048 bits, ECDSA with P-256, P-384 or P-521, or Ed25519"


def refusal(value: bytes) -> str:
    return pem.validation_error(value, (HOST,))


def test_the_order_of_the_blocks_and_duplicates_make_no_difference() -> None:
    blocks = (LEAF.certificate, INTERMEDIATE.certificate, ROOT.certificate, LEAF.key)
    values = [b"".join((*each, each[0])) for each in permutations(blocks)]

    assert {pem.load(value).text for value in values} == {CLEAN.decode()}
    assert {pem.read(value) for value in values} == {pem.read(CLEAN)}


def test_the_issuer_is_distinguished_from_an_older_ca_of_the_same_name() -> None:
    older = a_pair("intermediate", "P-384", ROOT)

    served = pem.load(a_bundle(LEAF, older, ROOT, INTERMEDIATE)).text

    assert served == a_bundle(LEAF, INTERMEDIATE, ROOT, older).decode()


def test_the_renewed_one_of_two_certificates_for_the_key_is_served() -> None:
    command = f"req -x509 -key key -subj /CN=new -days 90 -addext subjectAltName=DNS:{HOST}"
    renewed = openssl(command, key=LEAF.key)

    assert pem.read(CLEAN + renewed) == pem.read(renewed + LEAF.key)


def _as_pkcs12() -> bytes:
    command = "pkcs12 -export -in chain -inkey key -passout pass: -name shop"
    return openssl(command, chain=CLEAN, key=LEAF.key)


@pytest.mark.parametrize(
    "written",
    [
        lambda: CLEAN.replace(b"\n", b"\r\n"),
        lambda: b"\xef\xbb\xbf" + CLEAN,
        lambda: CLEAN.replace(b"-----\n-----", b"----------"),
        lambda: CLEAN.replace(b"\n", b"\n    "),
        lambda: CLEAN.replace(b"\n", b" "),
        lambda: CLEAN.replace(b"\n", b"\\n"),
        lambda: openssl("ecparam -name prime256v1") + CLEAN,
        lambda: openssl("req -new -key key -subj /CN=shop", key=LEAF.key) + CLEAN,
        lambda: openssl("pkcs12 -in p12 -nodes -passin pass:", p12=_as_pkcs12()),
    ],
    ids=["crlf", "bom", "joined", "indented", "line", "escaped", "parameters", "csr", "attributes"],
)
def test_the_text_around_the_blocks_makes_no_difference(written: Callable[[], bytes]) -> None:
    value = written()

    assert refusal(value) == ""
    assert pem.load(value).text == CLEAN.decode()


def _with_key(command: str) -> bytes:
    return LEAF.certificate + openssl(f"{command} -in key", key=LEAF.key)


@pytest.mark.parametrize(
    ("written", "cause"),
    [
        (lambda: openssl("x509 -in c -outform der", c=CLEAN) + LEAF.key, "holds binary DER data"),
        (_as_pkcs12, "holds a PKCS#12 (.pfx, .p12) file"),
        (lambda: CLEAN.decode().encode("utf-16"), "holds UTF-16 text"),
        (lambda: CLEAN.decode().encode("utf-16-be"), "holds UTF-16 text"),
        (
            lambda: openssl("req -new -key key -subj /CN=shop", key=LEAF.key) + LEAF.key,
            "holds a certificate signing request (CSR)",
        ),
        (lambda: openssl("crl2pkcs7 -nocrl -certfile c", c=CLEAN), "holds a PKCS#7 (.p7b) bundle"),
        (lambda: _with_key("pkey -outform der"), "holds a private key as binary DER data"),
        (lambda: _with_key("pkey -aes128 -passout pass:word"), "holds a private key with a pass"),
        (lambda: _with_key("ec -aes128 -passout pass:word"), "holds a private key with a pass"),
        (lambda: CLEAN[:200] + LEAF.key, "holds a truncated PEM block"),
        (lambda: CLEAN[:100] + CLEAN[165:], "holds a certificate that cannot be read"),
        (lambda: CLEAN[:-100] + CLEAN[-90:], "holds a private key that cannot be read"),
    ],
)
def test_another_format_is_named(written: Callable[[], bytes], cause: str) -> None:
    assert refusal(written()).startswith(cause)


@pytest.mark.parametrize(
    ("kind", "described"),
    [
        ("RSA-1024", "a 1024-bit RSA key"),
        ("DSA-1024", "a key of the type DSA"),
        ("P-224", "an EC key on the curve secp224r1"),
        ("secp256k1", "an EC key on the curve secp256k1"),
        ("secp160r1", "a key of an unsupported type or curve"),
    ],
)
@pytest.mark.filterwarnings("ignore:DSA is deprecated")
def test_a_key_that_cannot_be_served_is_named(kind: str, described: str) -> None:
    assert refusal(a_bundle(a_leaf(kind))) == f"holds {described}: {SUPPORTED}"


def test_the_certificate_with_a_weak_key_or_signature_is_named() -> None:
    weak = a_pair("weak", "RSA-1024", ROOT)
    old = a_pair("old", issuer=ROOT, options="-sha1")

    assert refusal(a_bundle(a_leaf(issuer=weak), weak)) == (
        "holds the CA certificate CN=weak with a 1024-bit RSA key, which cannot be served: "
        "use a chain without it"
    )
    assert refusal(a_bundle(a_leaf(issuer=old), old)) == (
        "holds the certificate CN=old, signed with SHA1, which cannot be served: "
        "have it reissued with SHA-256"
    )


def test_a_certificate_with_only_a_common_name_is_rejected_as_such() -> None:
    assert refusal(a_bundle(a_pair(HOST))) == (
        "holds a certificate (CN=shop.example) with no DNS name as subject alternative name (SAN), "
        "and clients ignore the common name: have it reissued with the SAN shop.example"
    )


def test_a_long_list_of_names_is_shortened() -> None:
    names = ",".join(f"DNS:{number}.example" for number in range(252))
    many = a_pair("many", options=f"-addext subjectAltName={names}")

    assert refusal(a_bundle(many)) == (
        "holds a certificate for 0.example, 1.example, 2.example and 249 more, not for shop.example"
    )


def test_a_missing_issuer_is_reported_but_not_rejected() -> None:
    incomplete = (a_bundle(LEAF), a_bundle(LEAF, ROOT))
    complete = (CLEAN, a_bundle(LEAF, INTERMEDIATE), a_bundle(a_leaf()))

    assert {refusal(value) for value in incomplete} == {""}
    assert {pem.load(value).missing_issuer for value in incomplete} == {"CN=intermediate"}
    assert {pem.load(value).missing_issuer for value in complete} == {""}


def test_a_ca_bundle_is_reduced_to_its_certificates() -> None:
    value = b"\xef\xbb\xbf" + ROOT.certificate + ROOT.key + INTERMEDIATE.certificate * 2

    found = pem.load_ca_bundle(value.replace(b"\n", b"\r\n"))

    assert found == (ROOT.certificate + INTERMEDIATE.certificate).decode()


@pytest.mark.parametrize(
    ("value", "cause"),
    [(ROOT.key, "^holds no PEM certificate$"), (CLEAN.decode().encode("utf-16"), "UTF-16")],
    ids=["key", "utf-16"],
)
def test_a_ca_bundle_without_certificates_is_rejected(value: bytes, cause: str) -> None:
    with pytest.raises(InvalidInput, match=cause):
        pem.load_ca_bundle(value)
