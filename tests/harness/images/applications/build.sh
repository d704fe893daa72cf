#!/bin/sh
# Build the images of the examples and of tests/hosts/lifecycle, and push them: build.sh REGISTRY [IMAGE…]
# Debian's packages are installed into a directory of their own. It stays in the cache, and is one layer of
# all images.
set -eu
registry=$1
shift
[ $# -gt 0 ] || set -- nginx php mariadb postgres redis python prometheus redis-exporter mosquitto
packages="gunicorn mariadb-server mosquitto mosquitto-clients nginx-light php8.2-fpm php8.2-mysql patroni
  postgresql prometheus prometheus-redis-exporter python3-etcd python3-flask python3-paho-mqtt python3-psycopg2
  python3-redis redis-server"
here=$(cd "$(dirname "$0")" && pwd)
cache=${WARREN_CACHE:-/var/cache/warren}/apps
kept=$cache/$(sha256sum "$0" | cut -c 1-12)

make_root() { # make_root DIRECTORY
  cd "$here/../../../.."
  cp -a "$(python3 -c 'from tests.harness.fleet import base; print(base.ready("bookworm"))' | tail -n 1)" "$1"
  mirror=$(python3 -c 'from tests.harness.fleet import base; print(base.mirror())')
  cp /etc/resolv.conf /etc/hosts "$1/etc/"
  apt-config dump | grep -e '^Acquire::http::Proxy ' -e '^Acquire::Check-' > "$1/etc/apt/apt.conf.d/90here" || true
  echo "deb $mirror bookworm main" > "$1/etc/apt/sources.list"
  printf '#!/bin/sh\nexit 101\n' > "$1/usr/sbin/policy-rc.d" # no package starts its service
  chmod 0755 "$1/usr/sbin/policy-rc.d"
  chroot "$1" apt-get -qq update
  # shellcheck disable=SC2086 # a list of words
  DEBIAN_FRONTEND=noninteractive chroot "$1" apt-get -qq install --no-install-recommends $packages > /dev/null
}

finish_root() { # finish_root DIRECTORY: as images have it
  cd "$1"
  rm -rf usr/share/doc usr/share/man usr/share/locale usr/share/javascript usr/share/i18n \
    var/lib/apt/lists/* var/cache/* var/lib/mysql var/lib/postgresql/* usr/lib/*/libLLVM* \
    usr/lib/*/libz3* usr/lib/postgresql/*/lib/bitcode usr/bin/promtool etc/nginx/sites-enabled/*
  # Each of these has the whole client in it.
  for tool in binlog check conv dump import plugin show slap tzinfo-to-sql upgrade waitpid; do
    rm usr/bin/mariadb-$tool
  done
  rm usr/bin/aria_* usr/bin/myisam* usr/bin/innochecksum usr/bin/perror usr/bin/replace
  rm -f etc/resolv.conf etc/hosts etc/apt/apt.conf.d/90here usr/sbin/policy-rc.d
  cp "$(command -v busybox)" bin/busybox
  ln -sf /dev/stdout var/log/nginx/access.log
  ln -sf /dev/stderr var/log/nginx/error.log
  mkdir -p run/php data mosquitto/data var/lib/postgresql/data var/lib/mysql prometheus
}

if [ ! -d "$kept" ]; then
  umount --quiet --recursive "$cache/storage/overlay" || true # buildah mounts it on itself
  rm -rf "$cache"
  mkdir -p "$cache/part"
  (make_root "$cache/part/root")
  (finish_root "$cache/part/root")
  mv "$cache/part" "$kept"
fi
storage="--root $cache/storage --runroot $cache/run --storage-driver overlay"
# shellcheck disable=SC2086 # the storage options are several words
if ! buildah $storage inspect --type image localhost/apps-base > /dev/null 2>&1; then
  printf 'FROM scratch\nCOPY root/ /\n' > "$kept/Containerfile"
  buildah $storage build --quiet --isolation chroot --timestamp 0 --tag localhost/apps-base "$kept" > /dev/null
fi
for image; do
  # shellcheck disable=SC2086 # the storage options are several words
  buildah $storage build --quiet --pull-never --isolation chroot --timestamp 0 --target "$image" \
    --tag "$registry/apps/$image:1" "$here" > /dev/null
  # shellcheck disable=SC2086
  buildah $storage push --quiet --disable-compression --tls-verify=false "$registry/apps/$image:1"
  echo "$registry/apps/$image:1"
done
