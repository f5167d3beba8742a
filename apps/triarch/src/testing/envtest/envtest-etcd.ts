// The `etcd` that envtest starts. It answers the health check, and lends its data directory to the API server.
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import { join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { KubeFlags } from "@triarch/kube-apiserver";
import { type AssetProgram, runAssetProgram, whenAborted } from "./asset-program.ts";
import { leaseHeader, leasePath, leaseTakenCode } from "./store-lease.ts";

/** They concern logs, peers or the cost of durability. */
const flagsWithoutEffect = [
  "advertise-client-urls",
  "election-timeout",
  "heartbeat-interval",
  "listen-peer-urls",
  "log-level",
  "log-outputs",
  "logger",
  "name",
  "snapshot-count",
  "unsafe-no-fsync",
];
/** envtest deletes the directory when this process exits, so it waits this long for the API server to release it. */
const releaseTimeoutMs = 15_000;
/** At a restart, the exit of the previous API server may not have been noticed yet. */
const handoverTimeoutMs = 2_000;

function readFlags(flags: KubeFlags): { readonly url: URL; readonly dataDir: string } {
  const url = URL.parse(flags.required("listen-client-urls"));
  if (url?.protocol !== "http:") return flags.fail("listen-client-urls", "must be one http URL on triarch");
  const dataDir = resolve(flags.required("data-dir"));
  if (existsSync(join(dataDir, "member")))
    flags.fail("data-dir", `${dataDir} has the data of a real etcd, which triarch does not read; use another`);
  flags.ignore(flagsWithoutEffect);
  flags.rejectUnread("is not supported by triarch; remove it");
  return { url, dataDir: join(dataDir, "triarch") };
}

async function serve({ args, stop }: AssetProgram): Promise<void> {
  const { url, dataDir } = readFlags(new KubeFlags(args));
  let holder: ServerResponse | undefined;
  const untilReleased = async (timeoutMs: number): Promise<void> => {
    if (holder !== undefined) await Promise.race([once(holder, "close"), delay(timeoutMs)]);
  };
  const lend = async (response: ServerResponse): Promise<void> => {
    await untilReleased(handoverTimeoutMs);
    if (holder !== undefined || response.closed) return void response.writeHead(leaseTakenCode).end();
    holder = response.once("close", () => (holder = undefined));
    response.writeHead(200, { [leaseHeader]: encodeURIComponent(dataDir) }).flushHeaders();
  };
  const server = createServer((request, response) => {
    if (request.url === "/health") response.end('{"health":"true"}');
    else if (request.url === leasePath) void lend(response);
    else response.writeHead(501).end("triarch's envtest has no etcd API\n");
  });
  await once(server.listen(Number(url.port || 80), url.hostname.replace(/^\[|\]$/g, "")), "listening");
  await whenAborted(stop.signal);
  holder?.write("revoked");
  await untilReleased(releaseTimeoutMs);
}

await runAssetProgram("etcd", serve);
