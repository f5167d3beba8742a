// Started by bench-proxy.ts in new namespaces, with the arguments SERVICES ROUNDS [PEER]. Both proxies watch one API
// server and start from empty tables. Every pod address is local, and one server reports at which it was reached.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { EndpointSlice, Node, Service } from "@triarch/apimachinery";
import { standaloneServer, startApiServer } from "@triarch/apiserver";
import { seededRng, systemClock } from "@triarch/base";
import { kubeClientFromFile, resourceRefs } from "@triarch/client";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { median, progress } from "../figures.ts";
import { residentBytes } from "../processes.ts";

export interface Round {
  readonly startMs: number;
  readonly fullSyncMs: number;
  readonly changeMs: number;
  readonly residentMiB: number;
}

const changesPerRound = 5;
const namespace = "default";
const [services, rounds, peer] = process.argv.slice(2);
if (process.pid !== 1) throw new Error("run this with `npm run bench -- proxy`");

const address = (prefix: string, i: number): string => `${prefix}.${1 + Math.floor(i / 250)}.${1 + (i % 250)}`;

function sliceOf(service: number, firstIp = address("10.244", service * 5)): EndpointSlice {
  const ips = [firstIp, ...[1, 2, 3, 4].map((i) => address("10.244", service * 5 + i))];
  return {
    metadata: { namespace, name: `s${service}`, labels: { "kubernetes.io/service-name": `s${service}` } },
    addressType: "IPv4",
    endpoints: ips.map((ip) => ({ addresses: [ip] })),
    ports: [{ name: "", port: 8080, protocol: "TCP" }],
  };
}

async function populate(): Promise<void> {
  await client.create<Node>(resourceRefs.nodes, {
    metadata: { name: "node" },
    status: { addresses: [{ type: "InternalIP", address: "10.1.0.1" }] },
  });
  const remaining = Array.from({ length: Number(services) }).keys();
  const work = async (): Promise<void> => {
    for (const i of remaining) {
      await client.create<Service>(resourceRefs.services, {
        metadata: { namespace, name: `s${i}` },
        spec: { clusterIP: address("10.96", i), ports: [{ port: 80 }] },
      });
      await client.create(resourceRefs.endpointSlices, sliceOf(i));
    }
  };
  await Promise.all(Array.from({ length: 32 }, work));
}

/** Milliseconds until the first Service leads to an endpoint that `isWanted` accepts. */
async function timeUntilServed(isWanted: (ip: string) => boolean, pollMs: number): Promise<number> {
  const startedAtMs = performance.now();
  while (performance.now() - startedAtMs < 900_000) {
    const socket = connect({ host: address("10.96", 0), port: 80, signal: AbortSignal.timeout(200) });
    if (await text(socket).then(isWanted, () => false)) return performance.now() - startedAtMs;
    await delay(pollMs);
  }
  throw new Error("the Service was never served");
}

async function syncMs(): Promise<number> {
  for (let attempt = 0; attempt < 600; attempt++, await delay(100)) {
    const metrics = await (await fetch("http://127.0.0.1:10249/metrics")).text();
    const seconds = Number(/^kubeproxy_sync_proxy_rules_duration_seconds_sum(?!.*IPv6)\S* (\S+)/m.exec(metrics)?.[1]);
    if (seconds > 0) return seconds * 1000;
  }
  throw new Error("no sync was reported");
}

async function measure([file = "", ...args]: readonly string[]): Promise<Round> {
  await runCommand("iptables-restore", [], { input: "*nat\nCOMMIT\n*filter\nCOMMIT\n", platform });
  const child = spawn(file, [...args, `--kubeconfig=${kubeconfig}`, "--cluster-cidr=10.244.0.0/16"], {
    stdio: "ignore",
  });
  const exited = once(child, "exit");
  const startMs = await Promise.race([
    timeUntilServed(() => true, 50),
    exited.then(() => Promise.reject(new Error(`${file} exited`))),
  ]);
  const fullSyncMs = await syncMs();
  const changes: number[] = [];
  for (let i = 1; i <= changesPerRound; i++) {
    await delay(500);
    const served = timeUntilServed((ip) => ip === `10.244.0.${i}`, 2);
    await client.update(resourceRefs.endpointSlices, sliceOf(0, `10.244.0.${i}`));
    changes.push(await served);
  }
  const residentMiB = (await residentBytes(child.pid ?? 0)) / 2 ** 20;
  child.kill("SIGTERM");
  await exited;
  return { startMs, fullSyncMs, changeMs: median(changes), residentMiB };
}

await runCommand("ip", ["-batch", "-"], {
  input: "link set lo up\naddress add 10.1.0.1 dev lo\nroute add local 10.0.0.0/8 dev lo src 10.1.0.1\n",
  platform,
});
createServer((socket) => socket.on("error", () => undefined).end(socket.localAddress ?? ""))
  .listen(8080, "0.0.0.0")
  .unref();
const folder = await mkdtemp(join(tmpdir(), "bench-proxy-"));
const kubeconfig = join(folder, "kubeconfig");
const api = await startApiServer(
  await standaloneServer(
    {
      dataDir: join(folder, "api"),
      port: 6443,
      token: "bench",
      secure: true,
      serviceCidr: "10.96.0.0/16",
      logLevels: "silent",
    },
    { platform },
  ),
);
await writeFile(
  kubeconfig,
  JSON.stringify({
    "current-context": "bench",
    contexts: [{ name: "bench", context: { cluster: "bench", user: "bench" } }],
    clusters: [{ name: "bench", cluster: { server: "https://127.0.0.1:6443", "insecure-skip-tls-verify": true } }],
    users: [{ name: "bench", user: { token: "bench" } }],
  }),
);
const client = await kubeClientFromFile(
  kubeconfig,
  { clock: systemClock, rng: seededRng(1), userAgent: "bench" },
  { platform },
);
try {
  await populate();
  const commands = new Map([
    ["triarch", [process.execPath, fileURLToPath(import.meta.resolve("@triarch/kube-proxy")), "--node-name=node"]],
  ]);
  // The peer's rate limit is lifted, and it must not change the host's conntrack limits.
  const peerFlags = ["--hostname-override=node", "--iptables-min-sync-period=0s", "--conntrack-max-per-core=0"];
  if (peer !== undefined)
    commands.set((await runCommand(peer, ["--version"], { platform })).trim(), [peer, ...peerFlags]);
  const results: Record<string, Round[]> = {};
  for (let round = 0; round < Number(rounds); round++) {
    for (const [name, command] of commands) {
      const result = await measure(command);
      (results[name] ??= []).push(result);
      progress(`${name}: ${JSON.stringify(result)}`);
    }
  }
  console.log(JSON.stringify(results));
} finally {
  await client.close();
  await api.close();
  await rm(folder, { recursive: true });
}
