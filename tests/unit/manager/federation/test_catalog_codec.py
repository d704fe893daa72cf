import pytest
from warren.api import convert, warren_pb2
from warren.manager.federation import catalog_codec
from warren.model.catalogs import Catalog
from warren.model.errors import InvalidInput
from warren.testing.builders import a_cluster
from warren.testing.federation_builders import an_export

CATALOG = Catalog(cluster_id="c2", services=(an_export(ports=(80, 443)),))


def test_fields_and_kinds_of_a_newer_release_are_ignored() -> None:
    message = convert.to_message(CATALOG)
    message.services[0].ports.add(protocol=99, first=1, last=1)
    message.files.add(kind=99, name="db", revision="1")

    assert catalog_codec.decode(message.SerializeToString() + b"\xf8\x07\x01") == CATALOG


@pytest.mark.parametrize(
    ("data", "error"),
    [
        (b"\xff\xff", "malformed"),
        (b"\x0a\x02\xff\xfe", "malformed"),
        (warren_pb2.Catalog(features=["a"] * 10_001).SerializeToString(), "10000 entries"),
        (warren_pb2.Catalog(services=[{"ports": [{}] * 10_000}]).SerializeToString(), "entries"),
        (warren_pb2.Catalog(ca_certificates="text").SerializeToString(), "not a list of PEM"),
        (
            warren_pb2.Catalog(ca_certificates=a_cluster().ca_certificate).SerializeToString(),
            "not a list of PEM",
        ),
    ],
    ids=["truncated", "not UTF-8", "entries", "ports", "no PEM", "no certificate"],
)
def test_junk_is_rejected(data: bytes, error: str) -> None:
    with pytest.raises(InvalidInput, match=error):
        catalog_codec.decode(data)
