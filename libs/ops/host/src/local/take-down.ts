import { localTopology, type ClusterPaths, type ClusterSpec } from "@triarch/host-files";
import type { WithPlatform } from "@triarch/platform";
import { cleanUpNodes } from "../teardown/clean-up.ts";
import { tearDownNetwork } from "./host-network.ts";

/** Removes what a stopped local cluster leaves on the machine: containers, iptables rules, namespaces and the bridge. */
export async function takeDown(spec: ClusterSpec, paths: ClusterPaths, { platform }: WithPlatform): Promise<void> {
  if (spec.runtime === "hollow") return;
  await cleanUpNodes(localTopology(spec, paths), { platform });
  await tearDownNetwork(platform, spec);
}
