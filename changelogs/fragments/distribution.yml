---
minor_changes:
  - Releases - The CLI's Debian packages are also built for arm64, and the execution environment has one tag for amd64
    and arm64.
  - Releases - A release builds a signed APT repository for Debian 12 and 13, and a Homebrew formula. See
    ``docs/install/releases.md`` for what has been published.
bugfixes:
  - Releases - The CLI's Debian package compiles its Python files when it is installed, so ``warren`` starts faster for
    users other than root, and removing the package leaves no files behind.
