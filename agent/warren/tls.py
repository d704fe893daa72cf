"""The TLS context for servers outside the cluster, which often have a certificate of a private CA.

Python must accept the same CAs as containerd, Docker and curl. `ssl.create_default_context` does
not: from Python 3.13 on it refuses a CA without the key usage extension, which is what
`openssl req -x509` creates, and before 3.13 it does not accept an intermediate as a trust anchor.
"""

import ssl


def client_context(*, system_cas: bool) -> ssl.SSLContext:
    """Returns a context that verifies certificate and host name. The caller adds the user's CAs."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    if system_cas:
        context.load_default_certs()
    return context
