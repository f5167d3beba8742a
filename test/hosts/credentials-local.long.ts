// Rotations in a cluster made by `triarch up`, and the ca-rotation drill.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { publicKeyPin } from "@triarch/pki";
import { TestCluster } from "../support/cluster.ts";
import { needsKubectl } from "../support/requirements.ts";

const options = { timeout: 600_000, skip: await needsKubectl() };

t.setTimeout(options.timeout);
t.test("a local cluster replaces its CAs and encrypts its Secrets", options, async (t) => {
  const cluster = await TestCluster.create({ runtime: "hollow", basePort: 22_800, workers: 1 });
  t.teardown(() => cluster.destroy());
  await cluster.up();
  const pin = async (): Promise<string> => publicKeyPin(await readFile(join(cluster.dataDir, "pki/ca.crt"), "utf8"));
  const before = await pin();
  const drill = await cluster.triarch(["drill", "run", "ca-rotation"]);
  t.equal(drill.exitCode, 0, "the drill passes", { output: drill.stdout + drill.stderr });
  t.not(await pin(), before);

  await cluster.mustKubectl(["create", "secret", "generic", "plain", "--from-literal=password=swordfish"]);
  t.match(await cluster.mustTriarch(["secrets-encryption", "status"]), /disabled[^]*\(plaintext\) +no +1/);
  await cluster.mustTriarch(["secrets-encryption", "enable"]);
  t.notMatch(await cluster.mustTriarch(["secrets-encryption", "status"]), "plaintext");
  await cluster.mustTriarch(["drill", "run", "snapshot-restore"]);
  await cluster.mustTriarch(["down"]);
  await cluster.up();
  t.equal(await cluster.mustKubectl(["get", "secret", "plain", "-o", "jsonpath={.data.password}"]), btoa("swordfish"));
  t.same((await cluster.status()).problems, []);
});
