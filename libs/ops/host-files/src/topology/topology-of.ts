import type { ClusterPaths, ClusterSpec } from "../specs/cluster-spec.ts";
import { hostPaths, type HostSpec } from "../specs/host-spec.ts";
import { hostTopology } from "./host-topology.ts";
import { localTopology } from "./local-topology.ts";
import type { Topology } from "./topology.ts";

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
