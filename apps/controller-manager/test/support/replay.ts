// Plays one recorded scenario. After each call, the namespace must come to match the recorded picture and stay that way.
import { resourceRefs } from "@triarch/client";
import { stableJson } from "@triarch/reconcile";
import { addNode, reportNode } from "./nodes.ts";
import { Camera, normal, type Picture } from "./picture.ts";
import { pollMs, type VirtualCluster } from "./virtual-cluster.ts";

/** In virtual time. */
const stillMs = 700;
const patienceMs = 90_000;

interface Step {
  readonly call: {
    readonly method: string;
    readonly path: string;
    readonly body?: { readonly metadata?: { readonly name?: string } };
    readonly contentType?: string;
  };
  readonly answer?: { readonly code: number };
  readonly picture?: Picture;
  readonly eventsIncomplete?: boolean;
}

export interface Scenario {
  readonly name: string;
  readonly alone?: boolean;
  readonly steps: readonly Step[];
}

/** @returns the first difference from the recording */
export async function play(cluster: VirtualCluster, scenario: Scenario): Promise<string | undefined> {
  const { name, steps } = scenario;
  const camera = new Camera(cluster.informers, name, clusterObjects(scenario));
  const kinds = new Set(steps.flatMap((step) => Object.keys(step.picture ?? {})));
  const withRootCa = stableJson(steps).includes("kube-root-ca.crt");
  for (const [i, step] of steps.entries()) {
    const { call, picture, eventsIncomplete } = step;
    if (call.method === "SIM") await simulate(cluster, call.path);
    else if (call.method !== "WAIT") await send(cluster, camera, step);
    await cluster.time.sleep(pollMs);
    if (picture === undefined) continue;
    const compared = (whole: Picture): Picture => normal(eventsIncomplete ? { ...whole, events: undefined } : whole);
    const difference = await expectPicture(cluster, camera, compared(picture), () =>
      compared(camera.take(i, kinds, withRootCa)),
    );
    if (difference !== undefined) return `${name} step ${i}: ${call.method} ${call.path}\n${difference}`;
    // Timestamps have whole seconds, and must show the order of the steps.
    await cluster.time.sleep(1_000 - (cluster.time.nowMs() % 1_000));
  }
  return undefined;
}

/** Deletes the namespace and the cluster-scoped objects of a scenario. */
export async function cleanUp({ client, informers, until }: VirtualCluster, scenario: Scenario): Promise<void> {
  for (const path of clusterObjects(scenario)) await client.raw({ method: "DELETE", path });
  await until(() =>
    [resourceRefs.pods, resourceRefs.persistentVolumes].every((ref) => informers.get(ref).lister.list().length === 0),
  );
}

function clusterObjects({ steps }: Scenario): string[] {
  return steps
    .filter(({ call }) => call.method === "POST" && !call.path.includes("/namespaces/"))
    .map(({ call }) => `${call.path}/${call.body?.metadata?.name}`);
}

async function send({ client }: VirtualCluster, camera: Camera, { call, answer }: Step): Promise<void> {
  const { method, contentType = "application/json" } = call;
  const path = camera.unmarked(call.path);
  const body: unknown = call.body && JSON.parse(camera.unmarked(JSON.stringify(call.body)));
  const response = await client.raw({ method, path, body, headers: { "content-type": contentType } });
  if (answer === undefined || response.statusCode === answer.code) return;
  throw new Error(
    `${method} ${path} returned ${response.statusCode}, not ${answer.code}: ${new TextDecoder().decode(response.body)}`,
  );
}

async function simulate({ client, time, silentNodes, unreadyNodes }: VirtualCluster, command: string): Promise<void> {
  const name = /node (\S+)/.exec(command)?.[1] ?? "";
  const actions: Record<string, () => unknown> = {
    add: () => addNode(client, time, name),
    remove: () => silentNodes.add(name) && client.delete(resourceRefs.nodes, { name }),
    stops: () => silentNodes.add(name),
    "comes back": () => silentNodes.delete(name) && reportNode(client, time, name, true),
    "reports Ready=False": () => unreadyNodes.add(name),
    "reports Ready=True": () => unreadyNodes.delete(name),
  };
  const action = actions[command.replace(`node ${name}`, "").trim()];
  if (action === undefined) throw new Error(`unknown SIM command: ${command}`);
  await action();
}

async function expectPicture(
  { time }: VirtualCluster,
  camera: Camera,
  expected: Picture,
  take: () => Picture,
): Promise<string | undefined> {
  const startedMs = time.monotonicMs();
  let [changes, differedMs, matches] = [-1, startedMs, false];
  while (time.monotonicMs() - startedMs < patienceMs) {
    if (camera.changes !== changes) matches = stableJson(alike(take(), expected)) === stableJson(expected);
    changes = camera.changes;
    if (!matches) differedMs = time.monotonicMs();
    if (time.monotonicMs() - differedMs >= stillMs) return undefined;
    await time.sleep(pollMs);
  }
  return explain(expected, alike(take(), expected));
}

/** Ignores the counts and creation steps that the recording leaves open, and everything in a deleted namespace. */
function alike(actual: Picture, expected: Picture): Picture {
  if (expected["namespaceGone"] === true && !("namespaces" in actual)) {
    return Object.keys(actual).every((kind) => kind === "events") ? { namespaceGone: true } : actual;
  }
  const shown = withoutOpenBirths(actual, expected);
  const open = new Set(
    ((expected["events"] ?? []) as { count: unknown; message: string }[])
      .filter((candidate) => candidate.count === "*")
      .map((item) => item.message),
  );
  if (open.size === 0) return shown;
  const events = (shown["events"] ?? []) as { count: unknown; message: string }[];
  return normal({
    ...shown,
    events: events.map((event) => (open.has(event.message) ? { ...event, count: "*" } : event)),
  });
}

/** Drops creation steps where it is unspecified which pods of a set are older. */
function withoutOpenBirths(actual: Picture, expected: Picture): Picture {
  const result: Record<string, unknown> = { ...actual };
  for (const [kind, rows] of Object.entries(expected)) {
    const have = actual[kind];
    if (kind === "events" || !Array.isArray(rows) || !Array.isArray(have)) continue;
    if ((rows as object[]).some((row) => "born" in row)) continue;
    result[kind] = (have as object[]).map((row) => ({ ...row, born: undefined }));
  }
  return normal(result);
}

function explain(expected: Picture, actual: Picture): string {
  const lines: string[] = [];
  for (const kind of new Set([...Object.keys(expected), ...Object.keys(actual)])) {
    const rows = (picture: Picture): string[] => [picture[kind] ?? []].flat().map((item) => stableJson(item));
    const [want, have] = [rows(expected), rows(actual)];
    for (const row of want) if (!have.includes(row)) lines.push(`- ${kind} ${row}`);
    for (const row of have) if (!want.includes(row)) lines.push(`+ ${kind} ${row}`);
  }
  return lines.join("\n");
}
