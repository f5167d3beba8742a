// Runs many hollow kubelets in one process until its parent disconnects. Arguments: the cluster's data directory, a folder
// for the kubelets, the index of the first node and the number of nodes. As in kubemark, the nodes share one identity.
// They also share one client, but each watch has its own connection.
import { setMaxListeners } from "node:events";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { assertDefined, seededRng, systemClock as clock } from "@triarch/base";
import { createKubeClient, loadKubeconfig } from "@triarch/client";
import { issueCertificate, keyPairPaths, readKeyPair } from "@triarch/pki";
import { systemPlatform } from "@triarch/platform";
import { createHollowRuntime } from "@triarch/runtime-hollow";
import { createLogger, Registry } from "@triarch/telemetry";
import { runKubelet } from "../../apps/kubelet/src/kubelet.ts";

/** Kubernetes' heartbeat periods. */
const heartbeats = { leasePeriodMs: 10_000, leaseDurationSeconds: 40, statusPeriodMs: 300_000 };
const kubeletPort = 27_950;

const [dataDir = "", folder = "", ...range] = process.argv.slice(2);
const [first = 0, count = 0] = range.map(Number);
const ca = assertDefined(
  await readKeyPair(keyPairPaths(join(dataDir, "pki"), "ca"), { platform: systemPlatform }),
  "the cluster has no CA",
);
const { certificatePem, keyPem } = await issueCertificate(ca, {
  commonName: "hollow-nodes",
  organizations: ["system:nodes"],
  usages: ["client", "server"],
  nowMs: clock.nowMs(),
  validityDays: 1,
});
const access = {
  ...(await loadKubeconfig(join(dataDir, "kubeconfig"), { platform: systemPlatform })),
  clientCertificatePem: certificatePem,
  clientKeyPem: keyPem,
};
const client = createKubeClient(
  { access, clock, rng: seededRng(first), userAgent: "kubelet" },
  { platform: systemPlatform },
);
const logger = createLogger({ component: "kubelet", levels: "error" }, { platform: systemPlatform });
const tls = { cert: Buffer.from(certificatePem), key: Buffer.from(keyPem), clientCa: Buffer.from(ca.certificatePem) };
process.once("disconnect", () => process.exit());

async function runNode(index: number): Promise<void> {
  // Spreads the heartbeats evenly.
  await delay(((index - first) / count) * heartbeats.leasePeriodMs);
  const { signal } = new AbortController();
  setMaxListeners(0, signal);
  const nodeName = `hollow-${index}`;
  await runKubelet(
    systemPlatform,
    {
      ...heartbeats,
      client,
      clock,
      logger,
      tls,
      nodeName,
      rng: seededRng(index),
      runtime: createHollowRuntime({ clock, nodeName }),
      nodeIp: `127.1.${Math.floor(index / 250)}.${(index % 250) + 1}`,
      port: kubeletPort,
      healthPort: 0,
      // The default registry would monitor the event loop once per node.
      registry: new Registry(),
      dataDir: join(folder, nodeName),
      maxPods: 50,
      dns: { domain: "cluster.local" },
    },
    signal,
  );
}

await Promise.all(Array.from({ length: count }, (_, offset) => runNode(first + offset)));
