# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documents the options that describe a place for restic repositories."""

from __future__ import annotations


class ModuleDocFragment:
    DOCUMENTATION = r"""
options:
  repository:
    description:
      - The location, such as V(s3:https://s3.example/backups) or V(sftp:user@host:/backups). The
        schemes are C(s3), C(sftp), C(rest), C(b2) and C(azure).
    type: str
  password:
    description: The password that encrypts the backups. Without it, they cannot be restored.
    type: str
  env:
    description: The credentials of the storage, as restic's variables such as C(AWS_ACCESS_KEY_ID).
    type: dict
  ca_certificate:
    description: The PEM certificate of a private CA.
    type: str
  ssh_key:
    description: The private key for an SFTP server, without a passphrase.
    type: str
  known_hosts:
    description: The host keys of an SFTP server, as C(ssh-keyscan) prints them.
    type: str
"""
