---
bugfixes:
  - Nodes answer short names such as ``2.tasks.redis``, ``peers.redis`` and ``redis.2``, and reverse lookups of virtual
    IPs, without an upstream DNS server. The name of a lost task no longer blocks lookups at an offline site, which
    kept Redis Sentinel from failing over, and it can no longer resolve to a public address. A service named ``app`` now
    hides the public domain ``tasks.app``.
