import { join } from "node:path";
import { startStoreMember, type RunningStore, type MemberOptions } from "@triarch/etcd-server";
import { systemPlatform as platform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";

/** The least that bcrypt allows. The default costs 100 ms for each password. */
export const bcryptCost = 4;

/** A store of one member in `dir/data`, with a leader. */
export async function startLoneStore(dir: string, options: Partial<MemberOptions> = {}): Promise<RunningStore> {
  const store = await startStoreMember(platform, {
    name: "m1",
    dataDir: join(dir, "data"),
    clusterToken: "test",
    initialMembers: [{ name: "m1", peerUrls: ["http://127.0.0.1:0"] }],
    listenPeer: { host: "127.0.0.1", port: 0 },
    timing: { tickMs: 10 },
    bcryptCost,
    logger: silentLogger,
    onFatal: (error) => {
      throw error;
    },
    ...options,
  });
  await store.server.readBarrier();
  return store;
}
