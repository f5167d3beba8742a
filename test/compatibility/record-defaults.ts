// Records what a release's server stores with its default settings: the keyring, the ledger, the store with its owner and
// the objects of triarch.dev, its key index, and the continuous backups with their recovery key.
// The keys were never used outside this script.
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { unsavedBytesMin } from "../../libs/store/etcd-server/src/saved-index/index-saver.ts";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { patienceMs, TestHost } from "../hosts/test-host.ts";
import { until } from "../support/until.ts";
import { secretValue, serverShape } from "./host-fixture.ts";

const fillingBytes = 1_000_000;
const keyIndexPath = "store/member/db/key-index";

export async function recordDefaults(checkout: string, out: string): Promise<void> {
  const server = await TestHost.create({ ...serverShape, program: triarchProgram(checkout) });
  try {
    await server.start("server", "--cluster-init", ...server.onLoopback);
    await server.triarch("kubeconfig", "--user", "carol", "--ttl", "3000d");
    await server.triarch("kubeconfig", "revoke", "carol");
    await server.triarch("snapshot", "schedule", "--keep", "7");
    await until("the first backup", patienceMs, async () => /restorable/.exec(await server.triarch("status"))?.[0]);
    await server.kubectl("create", "secret", "generic", "kept", `--from-literal=greeting=${secretValue}`);
    await server.triarch("recovery-key", "export", "recovery.key");
    await growUntilIndexed(server);
    await server.stop();
    const stored = ["host.json", "server-keys.json", "store", "snapshots", "pki/keyring.json", "pki/ledger.json"];
    const content = ["-C", server.dataDir, ...stored, "-C", server.folder, "recovery.key"];
    await runCommand("tar", ["-czf", join(out, "defaults.tar.gz"), "--exclude=LOG*", ...content], {
      platform: systemPlatform,
    });
  } finally {
    await server.destroy();
  }
}

/** A small store saves no key index. The filling compresses well. */
async function growUntilIndexed(server: TestHost): Promise<void> {
  writeFileSync(join(server.folder, "filling"), "x".repeat(fillingBytes));
  for (let count = 0; count * fillingBytes < unsavedBytesMin; count++)
    await server.kubectl("create", "configmap", `filling-${count}`, "--from-file=filling");
  await until("the key index", patienceMs, async () => existsSync(join(server.dataDir, keyIndexPath)) || undefined);
}
