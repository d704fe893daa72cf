"""Serializes catalogs, and parses those of peers, which may run a newer release."""

from google.protobuf.message import DecodeError

from warren.api import convert, warren_pb2
from warren.core.federation import catalog_checks
from warren.model.catalogs import Catalog
from warren.model.errors import InvalidInput
from warren.model.pem import certificates_in
from warren.pki import certificates

ENTRIES_MAX = 10_000
"""The limit on all list entries together, which bounds the time to convert and check a catalog."""
_PROTOCOLS = frozenset(warren_pb2.Protocol.values()) - {0}
_FILE_KINDS = frozenset(warren_pb2.FileKind.values()) - {0}


def encode(catalog: Catalog) -> bytes:
    data: bytes = convert.to_message(catalog).SerializeToString(deterministic=True)
    return data


def decode(data: bytes) -> Catalog:
    """Parses a catalog, without the ports and files of unknown kinds. Raises InvalidInput."""
    if len(data) > catalog_checks.BYTES_MAX:
        raise InvalidInput(f"it is larger than {catalog_checks.BYTES_MAX // 2**10} KiB")
    try:
        message = warren_pb2.Catalog.FromString(data)
    except DecodeError as error:
        raise InvalidInput("it is malformed") from error
    _check_entries(message)
    for service in message.services:
        known = [port for port in service.ports if port.protocol in _PROTOCOLS]
        del service.ports[:]
        service.ports.extend(known)
    files = [file for file in message.files if file.kind in _FILE_KINDS]
    del message.files[:]
    message.files.extend(files)
    check_certificates(message.ca_certificates, "ca_certificates")
    return convert.from_message(message, Catalog)


def check_certificates(bundle: str, path: str) -> None:
    """Raises InvalidInput unless the text consists of PEM certificates only."""
    found = certificates_in(bundle)
    if "".join(found) != bundle or not all(map(_is_certificate, found)):
        raise InvalidInput("is not a list of PEM certificates", path=path)


def _check_entries(message: warren_pb2.Catalog) -> None:
    lists = (value for _, value in message.ListFields() if not isinstance(value, str))
    count = sum(map(len, lists))
    if count > ENTRIES_MAX or count + sum(len(s.ports) for s in message.services) > ENTRIES_MAX:
        raise InvalidInput(f"it has more than {ENTRIES_MAX} entries")


def _is_certificate(text: str) -> bool:
    try:
        certificates.digest(text)
    except ValueError:
        return False
    return True
