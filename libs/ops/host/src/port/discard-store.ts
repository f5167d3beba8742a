// The fault of the drill `member-replace`: a server deletes its store. Its reconciler then rejoins as after a lost disk.
import { setStoreAside } from "@triarch/host-files";
import { discardObstacle, expectedStoreId, serverFacts, turnHolder } from "@triarch/plans";
import { HttpFailure } from "@triarch/supervisor";
import { readQuorum } from "../reconcile/store-members.ts";
import type { PortRoutesOptions } from "./port-routes.ts";

/** The caller has authorized the request. @returns the id of the member that has lost its store */
export function discardStore({ host, exchange, supervised, logger }: PortRoutesOptions): Promise<{ id: string }> {
  const { reconciler, objects } = supervised();
  return reconciler.change(async () => {
    const { desired, topology } = host;
    const { name, endpoint } = desired;
    const [server] = topology.servers;
    if (server === undefined || endpoint.id === undefined) throw new HttpFailure(409, `${name} has no member`);
    const { quorum } =
      (await readQuorum(host.platform, topology, [endpoint.etcdUrl], expectedStoreId(desired))).found ?? {};
    const { reports } = await exchange.exchange(reconciler.reports.get(name));
    const obstacle = discardObstacle({
      id: endpoint.id,
      servers: serverFacts(quorum?.members ?? [], reports),
      turnHolder: turnHolder({ rollout: objects?.rollout, operations: objects?.operations }),
    });
    if (obstacle !== undefined) throw new HttpFailure(409, `${name} keeps its store: ${obstacle}`);
    logger.warn({ member: name }, "drill: deleting the store");
    await reconciler.groups.stop(name, "apiserver");
    // It is renamed first, so that a crash leaves no half of a store.
    await host.platform.files.rm(await setStoreAside(server.dataDir, "drill", { platform: host.platform }), {
      recursive: true,
    });
    return { id: endpoint.id };
  });
}
