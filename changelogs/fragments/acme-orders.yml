---
bugfixes:
  - A change of ``warren_acme_directory``, such as from staging to production, replaces all ordered certificates. A renewal
    also succeeds if the CA does not know the previous certificate, or the account key is new.
  - Pauses between failed renewals get shorter towards the expiry of the certificate, and honor the CA's ``Retry-After``.
    Certificates that last only an hour are renewed in time.
  - An ACME order is continued after a lost response, or if the CA needs more than two minutes. A failed validation is
    reported with its cause even if the CA leaves the order pending, and stale nonces do not fail a renewal.
  - "``warren_acme_ca`` applies with ``HTTPS_PROXY``, and accepts an intermediate or a CA without the key usage extension."
