// Promise 8.
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { expect } from "../violation.ts";
import type { Port } from "../world.ts";

export const serverPorts: readonly Port[] = ["api", "etcd", "peers", "supervisor", "metrics"];
/** A removal through the etcd port takes up to 10 s. */
const spreadSeconds = 15;

export async function checkRevocations(
  { world, time, model }: Site,
  host: Host,
  ports: readonly Port[],
): Promise<void> {
  for (const [holder, credentials] of model.revoked) {
    await time.within(spreadSeconds, "revocation is final", async () => {
      const serving = await world.portsServing(host.machine.address, credentials, ports);
      expect(serving.length === 0, `${host.name} accepts ${holder} on: ${serving.join(", ")}`);
    });
  }
}
