// For each item of the host inventory that a process repairs: shell scripts that read it, remove it, and put a stale copy in
// its place. They run on a server with the pod of web-pod.ts, whose uid is $POD.
import { hostNames, type Keeper, type KeptBy } from "@triarch/machine";
import { dataDir } from "./lab-host.ts";

interface Trial {
  readonly read: string;
  readonly remove: string;
  readonly stale: string;
}

export const virtualIp = "192.0.2.10";

const file = (path: string, edit: string): Trial => ({
  read: `cat ${path}`,
  remove: `rm ${path}`,
  stale: `sed -i '${edit}' ${path}`,
});
const addressesOf = (device: string): string => `ip -4 -o address show ${device} | awk '{print $4}' | sort`;
const bind = `${hostNames.kubeletRoot}/pods/$POD/volumes/kubernetes.io~empty-dir/site`;
const memory = `${dataDir}/kubelet/memory`;
const socket = `${hostNames.kubeletRoot}/device-plugins/kubelet.sock`;
const list = "/run/triarch-live-*/host-ports.json";
const weight = '$(find /sys/fs/cgroup -maxdepth 4 -path "*pod${POD//-/_}.slice/cpu.weight" | grep .)';

/** They need a host behind NAT, with a server in its site. test/docs/three-providers.long.ts has one. */
export const siteTrials = {
  siteAddresses: {
    read: `ip -o address show lo | grep -o 'inet [^ ]* metric 99'; iptables -t nat -S | grep ${hostNames.siteRuleComment}`,
    remove: `ip address flush dev lo to 203.0.113.0/24; iptables-save | grep -v ${hostNames.siteRuleComment} | iptables-restore`,
    stale: `ip address add 203.0.113.254 dev lo metric 99; iptables -t nat -A OUTPUT -d 203.0.113.254 -m comment --comment ${hostNames.siteRuleComment} -j RETURN`,
  },
  wireGuard: {
    read: `wg show ${hostNames.wireGuard} allowed-ips | sed 's/\\s/\\n/g' | sort; ip rule | sort; ip route show table 980`,
    remove: `ip rule flush pref 980; ip route flush table 980; ip link del ${hostNames.wireGuard}`,
    stale: `wg set ${hostNames.wireGuard} peer "$(wg genkey)" allowed-ips 10.244.0.0/24; ip rule add pref 980 ipproto tcp dport 81 goto 982`,
  },
} satisfies Partial<Record<KeptBy<Keeper>, Trial>>;

const pool = `${dataDir}/kubelet/local-path/.pool`;

/** It needs a pooled volume. test/lab/volume-backups.long.ts has one. */
export const poolTrials = {
  volumePools: {
    read: `ls ${pool}/volumes; test "$(du -m ${pool}.img | cut -f1)" -gt "$(df -m --output=avail ${pool} | tail -1)"`,
    remove: `umount --lazy ${pool}`,
    stale: `fstrim ${pool}`,
  },
} satisfies Partial<Record<KeptBy<Keeper>, Trial>>;

export const trials: Record<Exclude<KeptBy<Keeper>, keyof typeof siteTrials | keyof typeof poolTrials>, Trial> = {
  rules: {
    read: "iptables-save | grep -E '^-A.*(KUBE|TRIARCH)-' | sort",
    remove: "iptables-save | grep -vE '(KUBE|TRIARCH|CNI)-' | iptables-restore",
    stale: "iptables-save | sed 's/:8080/:8081/; s/10256/10257/' | iptables-restore",
  },
  sysctls: {
    read: "cd /proc/sys/net; cat ipv4/ip_forward netfilter/nf_conntrack_tcp_timeout_close_wait",
    remove: "echo 0 >/proc/sys/net/ipv4/ip_forward",
    stale: "echo 60 >/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_close_wait",
  },
  routes: {
    read: "ip route show proto 98",
    remove: "ip route flush proto 98",
    stale: "ip route replace 10.96.0.0/16 dev eth1 proto 98 metric 4096; ip route add 10.244.77.0/24 dev eth0 proto 98",
  },
  addresses: {
    read: addressesOf("lo"),
    remove: "ip address del 10.96.0.10/32 dev lo",
    stale: "ip address add 10.244.77.0/32 dev lo metric 98",
  },
  virtualIp: {
    read: `ip -o address show to ${virtualIp} | grep -o 'eth0.*dynamic'`,
    remove: `ip address del ${virtualIp}/32 dev eth0`,
    stale: `ip address replace ${virtualIp}/32 dev eth0 valid_lft forever`,
  },
  tunnel: {
    read: "ip -d link show triarch-vx | grep -o 'link/ether [^ ]*\\|vxlan id.*dstport [0-9]*'; bridge fdb show dev triarch-vx",
    remove: "ip link del triarch-vx",
    stale: "ip link set triarch-vx address 0e:74:00:00:00:01",
  },
  podBridge: {
    read: `${addressesOf("cni0")}; ip -br link show master cni0`,
    remove: "ip link del cni0",
    stale: "ip link del cni0; ip link add cni0 type bridge; ip address add 10.244.78.1/24 dev cni0",
  },
  hostPortList: { ...file(list, "s/10.244.0/10.244.77/"), read: `grep -o '"pods".*]' ${list}` },
  cniList: file(`/etc/cni/net.d/${hostNames.cniList}`, "s/10.244.0/10.244.77/"),
  shutdownDelay: file(hostNames.logindDropIn, "s/=30/=1/"),
  shutdownOrder: file(hostNames.scopeDropIns.join(" "), "s/triarch/other/"),
  liveRestore: {
    read: `cat ${hostNames.dockerConfig}`,
    remove: `rm ${hostNames.dockerConfig}`,
    stale: `echo {} >${hostNames.dockerConfig}`,
  },
  containerLogs: {
    read: "realpath -e /var/log/containers/web_*",
    remove: "rm -r /var/log/containers /var/log/pods",
    stale: "ln -sf /etc/hostname /var/log/containers/web_*",
  },
  pluginFolders: {
    read: `stat -c %F ${socket} ${hostNames.kubeletRoot}/plugins_registry`,
    remove: `rm -r ${hostNames.kubeletRoot}/{device-plugins,plugins_registry}`,
    stale: `rm ${socket}; touch ${socket}`,
  },
  volumeBinds: {
    read: `cat ${bind}/index.html`,
    remove: `umount ${bind}`,
    stale: `umount ${bind}; mount -t tmpfs stale ${bind}`,
  },
  secretsTmpfs: {
    read: `stat -f -c %T ${memory}; cat ${memory}/$POD/volumes/kube-api-access-*/namespace`,
    remove: `umount ${memory}`,
    stale: `echo stale | tee ${memory}/$POD/volumes/kube-api-access-*/namespace`,
  },
  podCgroups: { read: `file=${weight}; cat $file`, remove: `echo 100 >${weight}`, stale: `echo 7 >${weight}` },
};

/** Everything of a machine that an installation could change, without what its runtime and its system keep for themselves. */
export const machineState = `
  (iptables-save; ip6tables-save) | grep -E '^(-A|:[^ ]+ - )' | sed 's/ \\[.*//' || true
  ip route show table all; ip rule; ip -br link; ip -br address
  grep -rs . /proc/sys/net/{ipv4/{ip_forward,conf},ipv6/conf,bridge,netfilter/*timeout*} || true
  findmnt --list --noheadings --output TARGET,FSTYPE
  find /sys/fs/cgroup -type d | grep -E 'kube|triarch' || true
  systemctl list-units --all --plain --no-legend 'kube*' 'triarch*'
  find /etc /usr/local /usr/bin /opt /root /tmp /var /run /dev/shm -regextype egrep -regex \\
    '/(var/lib|run)/(docker|containerd|cni|netns)|/(var|run)/log/journal|/run/systemd/(journal|units|inhibit|propagate|transient)|/root/.kube|/var/lib/dpkg|/var/log/dpkg.log' -prune -o -print`;
