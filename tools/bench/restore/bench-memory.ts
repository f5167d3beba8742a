// Resident memory of one server and its components with many Secrets and ConfigMaps: after writing, and after a restart.
import { setTimeout as delay } from "node:timers/promises";
import { LargeData, ServerApi, residentMemory } from "../../../test/recovery/large-data.ts";
import { TestCluster } from "../../../test/support/cluster.ts";
import { table } from "../figures.ts";
import type { Outcome } from "../outcome.ts";

const basePort = 24_600;
/** Lets the processes collect the garbage of the phase before. */
const settleMs = 10_000;

/** @param options.only the stored size in MB, instead of 400, optionally with one size of values in bytes: `100,1024` */
export async function benchMemory(options: {
  readonly only: string | undefined;
  readonly json: boolean;
}): Promise<Outcome> {
  const [storedMB = 400, valueBytes] = options.only?.split(",").map(Number) ?? [];
  const data = new LargeData(storedMB * 1e6, valueBytes === undefined ? undefined : [valueBytes]);
  const cluster = await TestCluster.create({ runtime: "hollow", basePort, masters: 1, workers: 0 });
  try {
    await cluster.up();
    const idle = await residentMemory(cluster);
    const measure = async (phase: string) => {
      await delay(settleMs);
      return [...(await residentMemory(cluster))].map(([name, { nowBytes, peakBytes, fileBytes }]) => {
        const idleBytes = idle.get(name)?.nowBytes ?? 0;
        const [idleMB, nowMB, peakMB, fileMB] = [idleBytes, nowBytes, peakBytes, fileBytes].map((bytes) =>
          Math.round(bytes / 1e6),
        );
        const perStoredByte = ((nowBytes - idleBytes) / 1e6 / storedMB).toFixed(2);
        return { phase, name, idleMB, nowMB, peakMB, fileMB, perStoredByte };
      });
    };
    await using api = await ServerApi.connect(cluster, `https://127.0.0.1:${basePort + 1}`);
    await data.write(api);
    const written = await measure("written");
    await cluster.mustTriarch(["down"]);
    await cluster.up();
    await api.warm();
    const results = [...written, ...(await measure("restarted"))];
    const head = ["phase", "process", "idle, MB", "now, MB", "peak, MB", "mapped files, MB", "growth per stored byte"];
    const rows = results.map((result) => Object.values(result).map(String));
    const measures = results.flatMap(({ phase, name, idleMB = null, nowMB = null, perStoredByte }) => [
      { name: `${name}, ${phase}: idle, MB`, ours: [idleMB] },
      { name: `${name}, ${phase}: now, MB`, ours: [nowMB] },
      { name: `${name}, ${phase}: growth per stored byte`, ours: [Number(perStoredByte)] },
    ]);
    return { text: options.json ? JSON.stringify(results) : table(head, rows), measures, peers: [] };
  } finally {
    await cluster.destroy();
  }
}
