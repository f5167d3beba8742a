import type { ClusterPaths, ClusterSpec } from "../cluster/cluster-spec.ts";
import { localTopology } from "../cluster/local-topology.ts";
import type { Topology } from "../cluster/topology.ts";
import { hostPaths, type HostSpec } from "../host/host-spec.ts";
import { hostTopology } from "../host/host-topology.ts";

/** What a local cluster, a server or an agent runs on this machine. */
export function topologyOf({
  spec,
  paths,
}: {
  readonly spec: ClusterSpec | HostSpec;
  readonly paths: ClusterPaths;
}): Topology {
  return "role" in spec ? hostTopology(spec, hostPaths(paths.root)) : localTopology(spec, paths);
}
