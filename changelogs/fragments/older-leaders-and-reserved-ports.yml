---
security_fixes:
  - >-
    During an upgrade, an older leader stored a service without the nested keys that it did not know, such as a route's
    ``forward_auth`` or a port's ``address``, and reported success. Such a request is now refused, also in a dry run,
    and the error names the key. Apply again any manifest that you applied while the managers had different versions.
  - A 0.1.0 leader no longer issues an operator's certificate when a viewer or backup credential was requested.
breaking_changes:
  - >-
    Services cannot publish the ports of the metrics servers (7446/tcp by default) or of pushed images (7449/tcp). A
    node stops publishing them when it is upgraded, and the service shows a warning.
bugfixes:
  - >-
    A service that published a port of Warren's etcd could lock the managers out of it. The API now refuses these ports,
    a member's node never publishes them, and ``etcd.yml`` and ``move-store.yml`` stop if a service already does.
  - A volume move no longer picks a port that a service publishes.
minor_changes:
  - Every change that needs upgraded managers is refused with ``not all managers have been upgraded yet``.
