---
minor_changes:
  - >-
    Releases - each release has a portable bundle for amd64 and one for arm64, which ``warren_bundle`` accepts after
    unpacking, and the Debian source packages of their programs. A weekly workflow publishes new bundles when Debian
    updates one of those packages. ``make release-bundles`` builds the same files from a checkout.
bugfixes:
  - >-
    warren_cluster - the module no longer fails with ``Permission denied`` when a user other than root runs it on a
    control node that is also a node of the cluster. This stopped ``site.yml`` for an inventory with the local machine.
