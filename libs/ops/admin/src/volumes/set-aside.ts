// Finds the files that nodes have set aside, and deletes them for `triarch volume discard`.
import { nodeVolumePath, type Node, type PersistentVolume } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { nodesByName, setAsideFilesOf, type SetAsideFiles } from "@triarch/plans";
import { copyTimeText } from "@triarch/recovery";
import { OperationError, usageError } from "@triarch/reporting";
import { nodeStateOf } from "./claim-facts.ts";
import { parseOwnerName } from "./claim-lookup.ts";
import { callNode, nodeObstacle, withinSilence } from "./node-calls.ts";
import type { RestoreContext } from "./restore-options.ts";

export interface SetAsideQuery {
  /** `NAMESPACE/CLAIM`, or the name of a PersistentVolume. */
  readonly owner: string;
  readonly node?: string | undefined;
  /** Only the newest that were set aside no later than this. */
  readonly asOfMs?: number | undefined;
}

const pollMs = 250;
/** For the node's next report. */
const reportMsMax = 15_000;

/** @returns newest first. @throws OperationError if there are none, or if the node of one is not ready */
export async function findSetAside(
  client: Pick<KubeClient, "list">,
  { owner, node: wanted, asOfMs }: SetAsideQuery,
): Promise<readonly [SetAsideFiles, ...SetAsideFiles[]]> {
  const { files, nodes } = await readSetAside(client);
  const [first, ...older] = files.filter(
    ({ claim, volume, node, atMs }) =>
      (claim === owner || volume === owner) && (wanted ?? node) === node && atMs <= (asOfMs ?? Infinity),
  );
  if (first === undefined) {
    const time = asOfMs === undefined || asOfMs === Infinity ? "" : ` at ${copyTimeText(asOfMs)} or earlier`;
    const message = `${wanted === undefined ? "no node has" : `${wanted} has not`} set aside files of ${owner}${time}`;
    throw new OperationError("notFound", message, { remedy: "`triarch volume list` shows all that are set aside" });
  }
  const found = asOfMs === undefined ? ([first, ...older] as const) : ([first] as const);
  for (const { node } of found) {
    const state = nodeStateOf(nodes.get(node));
    if (state !== "ready") throw nodeObstacle(node, state);
  }
  return found;
}

export function setAsideText({ node, atMs }: SetAsideFiles): string {
  return `the files that ${node} set aside at ${copyTimeText(atMs)}`;
}

/** @returns what it has deleted. @throws OperationError */
export async function discardSetAside(
  typed: string,
  wanted: string | undefined,
  context: RestoreContext,
): Promise<readonly SetAsideFiles[]> {
  const { platform, client, progress, signal } = context;
  if (wanted?.trim() === "") throw usageError("--node is empty");
  const owner = parseOwnerName(typed).key;
  const found = await findSetAside(client, { owner, node: wanted?.trim() });
  for (const files of found) context.announce(`Deleting ${setAsideText(files)}, of ${owner}. No other copy has them.`);
  await context.confirm();
  await progress.step("Deleting the files", async () => {
    for (const { node, volume, atMs } of found) {
      using silence = withinSilence(platform, node, signal);
      const path = `${nodeVolumePath(node, volume, "discard-aside")}?atMs=${atMs}`;
      (await callNode(client, { path, signal: silence.signal })).resume();
    }
    // A `status` that follows must not show them.
    const keys = new Set(found.map(keyOf));
    const deadlineMs = platform.clock.monotonicMs() + reportMsMax;
    const isReported = async () => (await readSetAside(client)).files.some((files) => keys.has(keyOf(files)));
    while (platform.clock.monotonicMs() < deadlineMs && (await isReported()))
      await platform.timers.sleep(pollMs, { signal });
  });
  return found;
}

async function readSetAside(client: Pick<KubeClient, "list">) {
  const { items: nodes } = await client.list<Node>(resourceRefs.nodes);
  const { items: volumes } = await client.list<PersistentVolume>(resourceRefs.persistentVolumes);
  return { files: setAsideFilesOf(nodes, volumes), nodes: nodesByName(nodes) };
}

function keyOf({ node, volume, atMs }: SetAsideFiles): string {
  return `${node} ${volume} ${atMs}`;
}
