---
bugfixes:
  - A certificate in ``tls_secret`` is refused with the cause if HAProxy cannot serve it on Debian 12 or 13, such as one with
    an RSA key under 2048 bits or a SHA-1 signature. Edge nodes also leave out such a certificate that is already stored.
  - The certificates and the key in ``tls_secret`` can be in any order. DER, PKCS#12, PKCS#7, UTF-16, a signing request and a
    certificate without subject alternative names are each refused by name.
  - "``warren route ls``, ``warren certificate ls`` and events report a certificate that is not valid yet or lacks its
    issuer's certificate."
  - warren CLI - the table of ``warren certificate ls`` shortens long lists of hosts and routes.
