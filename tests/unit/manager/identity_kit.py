"""Provides what tests need to request the certificates of tasks."""

from cryptography.hazmat.primitives import serialization
from warren.api import certificates


def a_public_key(private_key: str = "") -> str:
    """Returns the PEM public key of this private key, or of a new one."""
    key = certificates.load_key(private_key or certificates.new_key()).public_key()
    encoding = serialization.Encoding.PEM
    return key.public_bytes(encoding, serialization.PublicFormat.SubjectPublicKeyInfo).decode()
