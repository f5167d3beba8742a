#!/bin/sh
# Usage: restricted-crun.sh CRUN ARGUMENTS...
# Runs crun on a machine that is itself a sandbox. containerd and Docker adapt to one, but CRI-O does not.
set -e

# Without CAP_SYS_RESOURCE, a container can neither have that capability nor a lower OOM score.
bounding=0x$(sed -n 's/^CapBnd:\s*//p' /proc/self/status)
if [ $(((bounding >> 24) & 1)) = 0 ]; then
  previous=
  for argument in "$@"; do
    case $previous in
      --bundle | -b) file=$argument/config.json ;;
      --process | -p) file=$argument ;;
      *) file= ;;
    esac
    [ -z "$file" ] || sed -i -E 's/"oomScoreAdj": *-[0-9]+/"oomScoreAdj":0/; s/"CAP_SYS_RESOURCE",//g' "$file"
    previous=$argument
  done
fi

# crun rejects cgroup v1 beside a unified hierarchy that has controllers, so it gets a mount namespace without that one.
grep -qs . /sys/fs/cgroup/unified/cgroup.controllers || exec "$@"
exec unshare --mount --propagation unchanged sh -c \
  'mount --make-private /sys/fs/cgroup && umount /sys/fs/cgroup/unified && exec "$@"' sh "$@"
