// Repeats the drill `server-loss` on the holder of the virtual IP, from a client that reaches the cluster through that address.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { DrillReport } from "@triarch/drill";
import { LightLab } from "@triarch/lab";
import { addHost } from "../../test/hosts/light-host.ts";
import { formCluster, healthy } from "../../test/hosts/servers.ts";
import type { TestHost } from "../../test/hosts/test-host.ts";
import { runDrill } from "../../test/hosts/worker-servers.ts";
import { drillsOutcome, reportProgress } from "./drills.ts";
import type { Outcome } from "./outcome.ts";

export async function benchVirtualIp(options: { readonly rounds: number; readonly json: boolean }): Promise<Outcome> {
  const reports: DrillReport[] = [];
  const lab = await LightLab.create();
  try {
    const add = (index: number): Promise<TestHost> => addHost(lab, `s${index}`, `192.0.2.1${index}`);
    const servers = [await add(1), await add(2), await add(3)] as const;
    const laptop = await addHost(lab, "laptop", "192.0.2.50");
    await formCluster(servers, () => ["--worker", "--runtime=hollow", "--allow-faults"], "--virtual-ip=192.0.2.100");
    await healthy(servers[0], servers.length);
    await writeFile(join(laptop.folder, "admin"), await servers[0].triarch("kubeconfig"));
    for (let round = 0; round < options.rounds; round++) {
      const report = await runDrill(laptop, ["server-loss", "--kubeconfig=admin"]);
      reportProgress(report);
      reports.push(report);
      await healthy(servers[0], servers.length);
    }
  } finally {
    await lab.destroy();
  }
  return drillsOutcome(reports, options);
}
