#!/bin/sh
# An input of the cached test targets: the machine state that determines which tests run, and against which programs.
id -u
uname -srm
for program in etcd etcdctl iptables dockerd docker-registry chromium micromamba kubectl promtool containerd busybox nft; do
  path=$(command -v "$program") && ls -lL "$path"
done
ls -d .cache/kubectl-* .cache/helm-* 2>/dev/null
[ -S /var/run/docker.sock ] && echo docker
[ -n "$RECORDED_DIR" ] && find "$RECORDED_DIR" -type f -exec cksum {} +
exit 0
