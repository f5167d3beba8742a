// Promise 8.
import { X509Certificate } from "node:crypto";
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { demand, expect } from "../violation.ts";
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

/**
 * A copy has other CAs, and so rejects every certificate of the original. Its list shows which of them a rebuild from
 * the same backups would reject.
 */
export async function checkRestoredRevocations({ model, server }: Site, copy: Host): Promise<void> {
  const kubeconfigs = [...model.revoked].filter(([holder]) => holder.startsWith("the kubeconfig"));
  if (kubeconfigs.length === 0) return;
  const ca = new X509Certificate(await server.machine.read("data/pki/ca.crt"));
  const listed = (await copy.machine.read("data/pki/revoked-certificates").catch(() => "")).toLowerCase();
  for (const [holder, { certificates = [] }] of kubeconfigs) {
    const isTrusted = certificates
      .map(({ certificatePem }) => new X509Certificate(certificatePem))
      .some((leaf) => leaf.verify(ca.publicKey) && !listed.includes(leaf.serialNumber.toLowerCase()));
    demand(!isTrusted, "revocation is final", `a cluster from the backups accepts ${holder}`);
  }
}
