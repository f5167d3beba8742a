// The kubelet's sessions on containerd. `npm test` runs them on Docker.
import { join } from "node:path";
import t from "tap";

const runner = join(import.meta.dirname, "../../apps/kubelet/test/support/run-session.ts");
const timeout = 180_000;

t.setTimeout(5 * timeout);
for (const name of ["pod-features", "containers", "isolation", "volumes", "outages"]) {
  t.spawn(process.execPath, [runner, name, "cri"], { timeout }, name);
}
