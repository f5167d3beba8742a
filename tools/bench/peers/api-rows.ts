// Three servers beside three kube-apiservers on etcd, loaded by `wrk`. It has no client certificates, so both sides
// authenticate a service account's token.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { seededRng, systemClock } from "@triarch/base";
import { createKubeClient, resourceRefs, type ClusterAccess } from "@triarch/client";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { startApiSides } from "./api-sides.ts";
import { compare, warmUp, type Comparison, type ComparisonOptions, type LoadResult } from "./comparison.ts";
import { startBareServers } from "./floors.ts";

const namespace = "bench";
const collection = `/api/v1/namespaces/${namespace}/configmaps`;
const storedObjects = 1_000;
const data = { value: "x".repeat(1_000) };

const cases = [
  { name: "ConfigMap read, 63 connections", method: "GET", connections: 63 },
  { name: "ConfigMap created, 63 connections", method: "POST", connections: 63 },
  { name: "ConfigMap created, 1 connection", method: "POST", connections: 1 },
] as const;

interface Target {
  readonly urls: readonly string[];
  readonly token: string;
}

export async function apiRows(dir: string, { rounds, seconds }: ComparisonOptions): Promise<Comparison[]> {
  await using resources = new AsyncDisposableStack();
  const sides = await startApiSides(resources, dir, namespace);
  const [ours, theirs] = [await prepare(sides.ours.access), await prepare(sides.peer.access)];
  const rows: Comparison[] = [];
  for (const load of cases) {
    const run = (target: Target): Promise<LoadResult> => runWrk(join(dir, "load.lua"), target, load, seconds);
    const row = await compare(
      load.name,
      { pids: sides.ours.pids, run: () => run(ours) },
      { pids: sides.peer.pids, run: () => run(theirs) },
      rounds,
    );
    if (load.method !== "GET") {
      rows.push(row);
      continue;
    }
    const { pki } = sides;
    const files = { cert: join(pki, "m1-apiserver.crt"), key: join(pki, "m1-apiserver.key") };
    await using bare = await startBareServers("https", files);
    await warmUp(() => run({ ...ours, urls: bare.urls }));
    rows.push({ ...row, floor: (await run({ ...ours, urls: bare.urls })).perSecond });
  }
  return rows;
}

/** Creates the objects to read, and a token that may read and create more. */
async function prepare(access: ClusterAccess): Promise<Target> {
  const client = createKubeClient({ access, clock: systemClock, rng: seededRng(1), userAgent: "bench" }, { platform });
  const post = async (path: string, body: object): Promise<unknown> => {
    const response = await client.raw({ method: "POST", path, body });
    const text = Buffer.from(response.body).toString();
    if (response.statusCode !== 201) throw new Error(`POST ${path} returned ${response.statusCode}: ${text}`);
    return JSON.parse(text);
  };
  try {
    await post("/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {
      metadata: { name: namespace },
      roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "cluster-admin" },
      subjects: [{ kind: "ServiceAccount", namespace, name: "default" }],
    });
    for (let i = 0; i < storedObjects; i++)
      await client.create(resourceRefs.configMaps, { metadata: { namespace, name: `map-${i}` }, data });
    const issued = await post(`/api/v1/namespaces/${namespace}/serviceaccounts/default/token`, { spec: {} });
    return { urls: access.servers, token: (issued as { status: { token: string } }).status.token };
  } finally {
    await client.close();
  }
}

/** Each thread of `wrk` has one server, and an equal share of the connections. */
async function runWrk(
  scriptFile: string,
  { urls, token }: Target,
  { method, connections }: (typeof cases)[number],
  seconds: number,
): Promise<LoadResult> {
  const request =
    method === "GET"
      ? `function request() return wrk.format("GET", "${collection}/map-" .. math.random(0, ${storedObjects - 1})) end`
      : `wrk.method, wrk.body = "POST", '${JSON.stringify({ metadata: { generateName: "new-" }, data })}'`;
  const script = [
    `wrk.headers["Authorization"], wrk.headers["Content-Type"] = "Bearer ${token}", "application/json"`,
    `local ports = { ${urls.map((url) => new URL(url).port).join()} }`,
    `function setup(thread) thread.addr = wrk.lookup("127.0.0.1", table.remove(ports))[1] end`,
    request,
  ];
  await writeFile(scriptFile, script.join("\n"), { mode: 0o600 });
  const threads = Math.min(connections, urls.length);
  const args = [`-t${threads}`, `-c${connections}`, `-d${seconds}s`, "--timeout=10s", `-s${scriptFile}`];
  const report = await runCommand("wrk", [...args, `${urls[0]}${collection}`], {
    timeoutMs: (seconds + 60) * 1_000,
    platform,
  });
  const requests = Number(/(\d+) requests in/.exec(report)?.[1]);
  if (/Non-2xx|Socket errors/.test(report) || !(requests > 0)) throw new Error(`wrk failed:\n${report}`);
  return { requests, perSecond: Number(/Requests\/sec:\s+([\d.]+)/.exec(report)?.[1]) };
}
