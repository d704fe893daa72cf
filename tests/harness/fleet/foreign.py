"""Defines the foreign host: Debian 11, changed to resemble a hardened Rocky Linux 9 server.

It has glibc 2.31, Python 3.9, systemd 247 and nft 0.9.8, so it is at least as old as every system
that Warren accepts. It has no package manager. Its kernel and its programs are not Red Hat's.
"""

NAME = "foreign"
SUITE = "bullseye"
PACKAGES = ("ca-certificates", "nftables")

# mmdebstrap's own hook for a merged /usr needs a package that Debian 11 does not have.
MERGE_USR = (
    "for name in bin sbin lib lib64; do "
    'mkdir -p "$1/usr/$name" && ln -s "usr/$name" "$1/$name"; done'
)

FINISH = """\
rm -rf /usr/bin/apt /usr/bin/apt-* /usr/bin/dpkg /usr/bin/dpkg-* /usr/bin/deb-systemd-* \\
  /usr/sbin/dpkg-* /usr/sbin/adduser /usr/sbin/addgroup /usr/sbin/deluser /usr/sbin/delgroup \\
  /etc/apt /etc/dpkg /usr/lib/apt /usr/lib/dpkg /var/lib/apt /var/lib/dpkg /var/cache/apt \\
  /etc/debian_version /usr/lib/systemd/system/apt-daily* /etc/systemd/system/*.wants/apt-daily*

cat > /usr/lib/os-release <<'END'
NAME="Rocky Linux"
VERSION="9.5 (Blue Onyx)"
ID="rocky"
ID_LIKE="rhel centos fedora"
VERSION_ID="9.5"
PLATFORM_ID="platform:el9"
PRETTY_NAME="Rocky Linux 9.5 (Blue Onyx)"
END
echo 'Rocky Linux release 9.5 (Blue Onyx)' > /etc/redhat-release

install -d /etc/pki/tls/certs
install -D -m 444 /etc/ssl/certs/ca-certificates.crt \\
  /etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem
ln -s /etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem /etc/pki/tls/certs/ca-bundle.crt
rm -rf /usr/lib/ssl /etc/ssl /usr/sbin/update-ca-certificates

cat > /etc/systemd/system/fleet-noexec.service <<'END'
[Unit]
Description=Mount /tmp and /var with noexec
DefaultDependencies=no
Before=local-fs.target systemd-journal-flush.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/mount --rbind /var /var
ExecStart=/bin/mount -o remount,bind,noexec /var
ExecStart=/bin/mount -o remount,bind,noexec /tmp

[Install]
WantedBy=sysinit.target
END
systemctl enable fleet-noexec.service
"""
