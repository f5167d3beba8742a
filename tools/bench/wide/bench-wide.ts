// Many different operations beside Kubernetes, etcd and CoreDNS, each on a small and on a large cluster. The other benchmarks
// repeat a few requests until their code is compiled, which hides what a user of a small cluster waits for.
import { mkdtempDisposable, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { readKubeconfig, renderKubeconfig, type ClusterAccess } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { ensureClientPrograms } from "../../test/client-programs.ts";
import { startKubernetes, startTriarch, type StartControlPlane } from "../controllers/control-planes.ts";
import { BenchCluster } from "../etcd/clusters.ts";
import { progress } from "../figures.ts";
import { writeLoopbackCredentials } from "../peers/floors.ts";
import { thisCheckout } from "../servers.ts";
import { ApiClient } from "./api-client.ts";
import { controllerOperations } from "./controller-operations.ts";
import { dnsOperations, type DnsSide } from "./dns-operations.ts";
import { startDnsSides } from "./dns-sides.ts";
import { measure, type MeasureOptions, type Sides } from "./measure.ts";
import { scales, type ApiSide, type Operation, type Scale, type Side } from "./operation.ts";
import { populate } from "./population.ts";
import { programOperations } from "./program-operations.ts";
import { readOperations } from "./read-operations.ts";
import { startReplay } from "./replay.ts";
import { startOperations, startSideOf, type StartSide } from "./start-operations.ts";
import { streamOperations, type StreamSide } from "./stream-operations.ts";
import { startStreamSides } from "./stream-sides.ts";
import { fillStore, storeOperations, type StoreSide } from "./store-operations.ts";
import { report, type Row } from "./summary.ts";
import { writeOperations } from "./write-operations.ts";

const apiOperations = [...readOperations, ...writeOperations, ...programOperations, ...controllerOperations];

const missingPeers = "the peers are not on the PATH; `npm run bench -- build-peers` builds them";
/** Kubernetes' garbage collector looks for new resources every 30 s. */
const settleMs = 35_000;
const storeBasePort = 23_600;

export async function benchWide(options: {
  readonly rounds: number;
  readonly seconds: number;
  /** A regular expression for the name of a row, such as `Table ×10`. */
  readonly only: string | undefined;
  readonly json: boolean;
}): Promise<string> {
  const pattern = new RegExp(options.only ?? "");
  const measuring = { ...options, silenceMs: Number(process.env["BENCH_SILENCE_SECONDS"] ?? 60) * 1_000 };
  const rows: Row[] = [];
  for (const scale of scales) {
    const select = <S extends Side>(all: readonly Operation<S>[]): readonly Operation<S>[] =>
      all.filter(({ name }) => pattern.test(`${name} ×${scale}`));
    rows.push(...(await measureApi(select(apiOperations), select(startOperations), scale, measuring)));
    rows.push(...(await measureStore(select(storeOperations), scale, measuring)));
    rows.push(...(await measureDns(select(dnsOperations), scale, measuring)));
    rows.push(...(await measureStreams(select(streamOperations), scale, measuring)));
  }
  if (rows.length === 0) throw new Error(`no operation matches ${options.only}`);
  return options.json ? JSON.stringify(rows) : report(rows);
}

async function measureApi(
  operations: readonly Operation<ApiSide>[],
  starts: readonly Operation<StartSide>[],
  scale: Scale,
  options: MeasureOptions,
): Promise<Row[]> {
  if (operations.length + starts.length === 0) return [];
  for (const line of await ensureClientPrograms(thisCheckout, { long: false })) progress(line);
  await using resources = new AsyncDisposableStack();
  const peer = await startApiSides(resources, startKubernetes, scale);
  const ours = await startApiSides(resources, startTriarch, scale);
  await delay(settleMs);
  const bare = await startBareApi(resources, ours.apiUrl, ours.start);
  const rows = await measure(operations, { ours: ours.api, peer: peer.api, bare }, options);
  // A restart would disturb the other operations. A silence before it changes nothing.
  return [...rows, ...(await measure(starts, { ours: ours.start, peer: peer.start }, { ...options, silenceMs: 0 }))];
}

/** Its clients connect to the first server, without a balancer. */
async function startApiSides(
  resources: AsyncDisposableStack,
  start: StartControlPlane,
  scale: Scale,
): Promise<{ api: ApiSide; apiUrl: string; start: StartSide }> {
  const plane = await start(resources, { withScheduler: false });
  if (plane === undefined) throw new Error(missingPeers);
  const access = await readKubeconfig(plane.kubeconfig, () => undefined, { platform });
  const { apiUrl } = plane;
  const api = await apiSideAt(resources, apiUrl, access, { scale, pids: Object.values(plane.pids).flat() });
  progress(`filling ${apiUrl} ×${scale}`);
  await populate(api.api, scale);
  return { api, apiUrl, start: startSideOf(scale, plane.lastServer, access) };
}

async function startBareApi(
  resources: AsyncDisposableStack,
  url: string,
  { scale, access }: { readonly scale: Scale; readonly access: ClusterAccess },
): Promise<NonNullable<Sides<ApiSide>["bare"]>> {
  const files = await writeLoopbackCredentials(await newFolder(resources));
  const tls = { ca: access.caPem, cert: access.clientCertificatePem, key: access.clientKeyPem };
  const replay = await startReplay(resources, { protocol: "http2", files, upstream: { url, tls } });
  const trusting = { ...access, caPem: await readFile(files.ca, "utf8") };
  const side = await apiSideAt(resources, `https://127.0.0.1:${replay.port}`, trusting, { scale, pids: [replay.pid] });
  return { replay, side };
}

async function apiSideAt(
  resources: AsyncDisposableStack,
  url: string,
  access: ClusterAccess,
  side: Side,
): Promise<ApiSide> {
  const folder = await newFolder(resources);
  const kubeconfig = join(folder, "kubeconfig");
  await writeFile(kubeconfig, renderKubeconfig({ cluster: "bench", user: "admin" }, url, access), { mode: 0o600 });
  const api = resources.use(new ApiClient(url, access));
  return { ...side, api, kubeconfig, folder, receivedBytes: () => api.receivedBytes };
}

async function measureStreams(
  operations: readonly Operation<StreamSide>[],
  scale: Scale,
  options: MeasureOptions,
): Promise<Row[]> {
  if (operations.length === 0) return [];
  for (const line of await ensureClientPrograms(thisCheckout, { long: false })) progress(line);
  await using resources = new AsyncDisposableStack();
  return await measure(operations, await startStreamSides(resources, scale), options);
}

async function measureStore(
  operations: readonly Operation<StoreSide>[],
  scale: Scale,
  options: MeasureOptions,
): Promise<Row[]> {
  if (operations.length === 0) return [];
  await using resources = new AsyncDisposableStack();
  const folder = await newFolder(resources);
  const sideOf = async (cluster: BenchCluster | undefined): Promise<StoreSide> => {
    if (cluster === undefined) throw new Error(missingPeers);
    resources.defer(() => cluster.stop());
    const side = { scale, cluster, folder, pids: cluster.pids };
    await fillStore(side);
    return side;
  };
  const peer = await sideOf(await BenchCluster.etcd(folder, storeBasePort + 100));
  const cluster = await BenchCluster.ours(folder, storeBasePort);
  const ours = await sideOf(cluster);
  const { files, tls, urls } = cluster;
  const replay = await startReplay(resources, { protocol: "http2", files, upstream: { url: urls[0] ?? "", tls } });
  const side = { ...ours, cluster: { files, urls: [`https://127.0.0.1:${replay.port}`] }, pids: [replay.pid] };
  return await measure(operations, { ours, peer, bare: { replay, side } }, options);
}

async function measureDns(
  operations: readonly Operation<DnsSide>[],
  scale: Scale,
  options: MeasureOptions,
): Promise<Row[]> {
  if (operations.length === 0) return [];
  await using resources = new AsyncDisposableStack();
  return await measure(operations, await startDnsSides(resources, await newFolder(resources), scale), options);
}

async function newFolder(resources: AsyncDisposableStack): Promise<string> {
  return resources.use(await mkdtempDisposable(join(tmpdir(), "triarch-bench-"))).path;
}
