#!/bin/sh
# Build an image that has this machine's Python and busybox, and push it: build.sh REGISTRY
set -eu
registry=$1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 0755 "$work"
python=$(readlink -f /usr/bin/python3)
modules=$(/usr/bin/python3 -IS -c 'import sysconfig; print(sysconfig.get_path("stdlib"))')
root=$work/root
mkdir -p "$root/bin" "$root/tmp" "$root/usr/bin" "$root/root" "$root/etc" "$root$(dirname "$modules")"
chmod 1777 "$root/tmp"
cp "$python" "$root/usr/bin/python3"
cp -r "$modules" "$root$modules"
rm -rf "$root$modules/config-"* "$root$modules/test"
ldd "$python" "$modules"/lib-dynload/*.so | awk '/=> \//{print $3} $1 ~ /^\/.*[^:]$/{print $1}' | sort -u | while read -r library; do
  mkdir -p "$root$(dirname "$library")"
  cp --dereference "$library" "$root$library"
done
for applet in $(busybox --list); do ln -sf busybox "$root/bin/$applet"; done
cp --remove-destination "$(command -v busybox)" "$root/bin/busybox"
printf 'root:x:0:0::/root:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n' > "$root/etc/passwd"
printf 'root:x:0:\nnogroup:x:65534:\n' > "$root/etc/group"
cp --dereference /etc/os-release "$root/etc/"
printf 'FROM scratch\nCOPY root/ /\nCMD ["sleep", "86400"]\n' > "$work/Containerfile"
storage="--root $work/storage --runroot $work/run --storage-driver vfs"
# shellcheck disable=SC2086 # the storage options are several words
buildah $storage build --quiet --isolation chroot --timestamp 0 --tag "$registry/python:1" "$work" > /dev/null
# shellcheck disable=SC2086
buildah $storage push --quiet --tls-verify=false "$registry/python:1"
echo "$registry/python:1"
