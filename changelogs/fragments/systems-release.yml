---
minor_changes:
  - >-
    Releases - each release has a portable bundle for amd64 and one for arm64, which ``warren_bundle`` accepts after
    unpacking, and the Debian source packages of their programs. A weekly workflow publishes new bundles when Debian
    updates one of those packages. ``make release-bundles`` builds the same files from a checkout.
