"""Keeps the released import path of `warren.pki.certificates` working."""

from warren.pki.certificates import *  # noqa: F403 - every public name was released here
from warren.pki.certificates import CertificateSubject, ClusterCa, create_ca

# These names were released and remain as aliases.
Authority = ClusterCa
Subject = CertificateSubject
create_authority = create_ca
