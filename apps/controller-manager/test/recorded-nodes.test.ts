// The recorded scenarios that need the nodes to themselves.
import { checkInTurn, scenarios } from "./support/recorded.ts";
import { preparePictures } from "./support/picture-facts.ts";
import { withVirtualCluster } from "./support/virtual-cluster.ts";

await withVirtualCluster({ prepare: preparePictures, nodeMonitorGracePeriodMs: 4_000, heartbeats: true }, (cluster) =>
  checkInTurn(cluster, scenarios.alone),
);
