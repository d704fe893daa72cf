"""A Debian package for the tests of upgrade-os.yml."""

OFFER_UPGRADE = r"""
set -e
mkdir -p /srv/packages/probe/DEBIAN && cd /srv/packages
build() {
  printf 'Package: probe\nVersion: %s\nArchitecture: all\nMaintainer: t\nDescription: t\n' $1 \
    > probe/DEBIAN/control
  dpkg-deb --build probe probe.deb
}
build 1 && dpkg --install probe.deb
printf '#!/bin/sh\ntouch /run/reboot-required\n' > probe/DEBIAN/postinst
chmod 755 probe/DEBIAN/postinst
build 2
printf 'Filename: ./probe.deb\nSize: %s\nSHA256: %.64s\n' $(stat -c %s probe.deb) \
  "$(sha256sum probe.deb)" | cat probe/DEBIAN/control - > Packages
echo 'deb [trusted=yes] file:/srv/packages ./' > /etc/apt/sources.list.d/probe.list
"""
"""Installs a package, and gives apt a newer version of it that asks for a reboot."""
