// Records what a release's server stores with its default settings: the keyring, the ledger, the store with its owner and
// the objects of triarch.dev, and the continuous backups. The keys were never used outside this script.
import { join } from "node:path";
import { runCommand } from "@triarch/machine";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { patienceMs, TestHost } from "../hosts/test-host.ts";
import { until } from "../support/until.ts";
import { secretValue, serverShape } from "./host-fixture.ts";

export async function recordDefaults(checkout: string, out: string): Promise<void> {
  const server = await TestHost.create({ ...serverShape, program: triarchProgram(checkout) });
  try {
    await server.start("server", "--cluster-init", ...server.onLoopback);
    await server.triarch("kubeconfig", "--user", "carol", "--ttl", "3000d");
    await server.triarch("kubeconfig", "revoke", "carol");
    await server.triarch("snapshot", "schedule", "--keep", "7");
    await until("the first backup", patienceMs, async () => /restorable/.exec(await server.triarch("status"))?.[0]);
    await server.kubectl("create", "secret", "generic", "kept", `--from-literal=greeting=${secretValue}`);
    await server.stop();
    const stored = ["host.json", "store", "snapshots", "pki/keyring.json", "pki/ledger.json"];
    await runCommand("tar", ["-czf", join(out, "defaults.tar.gz"), "--exclude=LOG*", "-C", server.dataDir, ...stored]);
  } finally {
    await server.destroy();
  }
}
