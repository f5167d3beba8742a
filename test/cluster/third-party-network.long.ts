// The kubelet with a network provider and with a chained plugin, on both runtimes.
import { join } from "node:path";
import t from "tap";

const runner = join(import.meta.dirname, "../../apps/kubelet/test/support/run-session.ts");
const timeout = 180_000;

t.setTimeout(2 * timeout);
for (const runtime of ["docker", "cri"]) {
  await t.spawn(process.execPath, [runner, "third-party-network", runtime], { timeout }, runtime);
}
