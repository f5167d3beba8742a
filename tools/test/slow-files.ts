// The tests of packages that do not run in `npm test` and in their package's process, as globs relative to the repository.

/** In the integration tier. They share the machine's container engine and its addresses. */
export const containerFiles: readonly string[] = [
  "apps/kubelet/test/{docker,containerd}-*.test.ts",
  "libs/node/runtime-docker/test/docker-runtime.test.ts",
];

/** In the integration tier. They move much data, measure memory, start programs or wait for real time. */
export const slowFiles: readonly string[] = [
  "apps/apiserver/test/{list-memory,servers,standalone}.test.ts",
  "apps/controller-manager/test/{lost-holders,node-failover,notices,program,recorded,recorded-nodes,simulation}.test.ts",
  "apps/kube-proxy/test/{broken-pod-network,lost-node,node-network,rules-in-kernel,wireguard}.test.ts",
  "apps/kubelet/test/{hollow-node,hung-volumes,isolated-files,node-identity,path-confinement}.test.ts",
  "apps/triarch/test/{envtest,wal-commands}.test.ts",
  "libs/control/apiserver/test/{large-objects,list-body,oversized-objects,slow-watchers,stalled-readers,work-limits}.test.ts",
  "libs/node/volumes/test/{points,pool,program,restore,standby}.test.ts",
  "libs/ops/admin/test/path-mtu.test.ts",
  "libs/ops/host/test/network-checks.test.ts",
  "libs/ops/host-files/test/check-flags.test.ts",
  "libs/ops/plans/test/simulation.test.ts",
  "libs/ops/supervisor/test/disk-faults.test.ts",
  "libs/store/etcd-grpc/test/{auth-cluster,etcd3,etcdctl-*,gateway-beside-etcd}.test.ts",
  "libs/store/etcd-server/test/{backup-bucket,backup-destinations,backup-histories,ballast}.test.ts",
  "libs/store/etcd-server/test/{cluster,lagging-member,long-writes,members,one-member,saved-index,snapshot-memory}.test.ts",
  "libs/store/mvcc/test/{etcd-differential,long-writes}.test.ts",
  "libs/store/raft-node/test/kill.test.ts",
  "libs/store/raft/test/simulation.test.ts",
  "libs/store/wal/test/{damage,fuzz}.test.ts",
];

/** Of either tier, and not globs. They replace their process, or measure all of its memory. */
export const ownProcessFiles: readonly string[] = [
  "libs/network/iptables/test/rule-set.test.ts",
  "libs/node/volumes/test/points.test.ts",
  "libs/node/volumes/test/pool.test.ts",
  "libs/node/volumes/test/program.test.ts",
  "libs/node/volumes/test/restore.test.ts",
  "libs/node/volumes/test/standby.test.ts",
  "libs/ops/admin/test/path-mtu.test.ts",
  "libs/ops/host/test/network-checks.test.ts",
  "libs/store/etcd-server/test/ballast.test.ts",
  "libs/store/etcd-server/test/snapshot-memory.test.ts",
];
