---
bugfixes:
  - >-
    On a slow or busy server, the first order of a certificate failed with ``the CA rejected the request``, and HTTPS
    started a minute late. The leader now waits up to 30 s plus ``node_down_after``, instead of 5 s, until the ingress
    can answer the challenge.
