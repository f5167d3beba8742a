// The recorded scenarios that need the nodes to themselves.
import t from "tap";
import { checkInTurn, scenarios } from "./support/recorded.ts";
import { preparePictures } from "./support/picture-facts.ts";
import { withVirtualCluster } from "./support/virtual-cluster.ts";

t.setTimeout(600_000);
await withVirtualCluster(
  { prepare: preparePictures, nodeMonitorGracePeriodMs: 4_000, heartbeats: "always" },
  (cluster) => checkInTurn(cluster, scenarios.alone),
);
