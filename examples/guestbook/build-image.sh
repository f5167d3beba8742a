#!/bin/sh
# Builds the chart's image from Debian's Redis and BusyBox packages. It needs apt and Docker, but no image registry.
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

libraries=$(apt-cache depends --important redis-tools | awk '$2 ~ /^lib/ { print $2 }' |
  xargs apt-cache depends --important --recurse | grep '^lib\|^zlib')
# shellcheck disable=SC2086 # one argument per package
apt-get download -qq redis-server redis-tools busybox-static $libraries

mkdir -p root/usr/bin root/usr/lib root/usr/lib64
for directory in bin lib lib64; do ln -s "usr/$directory" "root/$directory"; done
for package in ./*.deb; do dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C root; done
for applet in sh httpd sleep date; do ln -s busybox "root/usr/bin/$applet"; done
tar --owner=0 --group=0 -c -C root . | docker import --change 'ENV PATH=/usr/bin' - "${1:-triarch/guestbook:local}"
