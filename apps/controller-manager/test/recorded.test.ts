// The recorded scenarios that leave the nodes unchanged.
import t from "tap";
import { check, checkInTurn, scenarios } from "./support/recorded.ts";
import { preparePictures } from "./support/picture-facts.ts";
import { withVirtualCluster } from "./support/virtual-cluster.ts";

t.setTimeout(600_000);
await withVirtualCluster(
  { prepare: preparePictures, controllerOptions: { autoscalerSyncPeriodMs: 2_000 } },
  async (cluster) => {
    await checkInTurn(cluster, scenarios.storage);
    const waiting = (scenarios.independent ?? []).values();
    const work = async (): Promise<void> => {
      for (const scenario of waiting) await check(cluster, scenario);
    };
    await Promise.all(Array.from({ length: 12 }, work));
  },
);
