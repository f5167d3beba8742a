// Lists the points of a claim's volume, and the saved copies of every volume that the claim has had.
import {
  backupRoutes,
  isReady,
  jsonObjectOf,
  localPathNode,
  nodeVolumePath,
  reportsVolumes,
  type ClaimRepositories,
  type Node,
  type PersistentVolume,
  type VolumeDetails,
} from "@triarch/apimachinery";
import { messageOf, utf8Text } from "@triarch/base";
import type { KubeClient } from "@triarch/client";
import { OperationError } from "@triarch/reporting";
import { failureText } from "@triarch/volumes";
import { inCopyOrder, type VolumeCopy } from "./copy-choice.ts";

export interface ClaimCopies {
  /** Newest first. */
  readonly copies: readonly VolumeCopy[];
  /** The bucket or folder. Undefined if there is none, or it was not read. */
  readonly location: string | undefined;
  readonly replaced: VolumeDetails["replaced"];
  /** Why the node's points, or the saved copies, are not known. */
  readonly unknown: { readonly points?: string | undefined; readonly saved?: string | undefined };
}

export interface ClaimPlace {
  /** `NAMESPACE/NAME`. It need not exist. */
  readonly claim: string;
  readonly volume: PersistentVolume | undefined;
  readonly node: Node | undefined;
}

/** The latest time that a `Date` can hold. */
const timeMsMax = 8.64e15;

/** A node or a destination that fails leaves a gap, which `unknown` names. */
export async function readClaimCopies(
  client: Pick<KubeClient, "raw">,
  place: ClaimPlace,
  signal?: AbortSignal,
): Promise<ClaimCopies> {
  const [details, saved] = await Promise.allSettled([
    readDetails(client, place, signal),
    requestJson(client, { method: "GET", path: backupRoutes.claim(place.claim), ...(signal && { signal }) }),
  ]);
  signal?.throwIfAborted();
  const { pointsAtMs = [], replaced } = details.status === "fulfilled" ? details.value : {};
  const { location, repositories = [] }: Partial<ClaimRepositories> = saved.status === "fulfilled" ? saved.value : {};
  const volume = place.volume?.metadata?.name ?? "";
  const copies = inCopyOrder([
    ...pointsAtMs.map((atMs) => ({ kind: "point" as const, volume, atMs })),
    ...repositories.flatMap(({ name, copies: listed, shape }) =>
      listed.map((copy) => ({
        ...copy,
        kind: "saved" as const,
        repository: name,
        volume: name.split("/")[2] ?? "",
        ...(shape && { shape }),
      })),
    ),
  ]);
  const unknown = {
    points: details.status === "rejected" ? `the node's points are not known: ${messageOf(details.reason)}` : undefined,
    saved: saved.status === "rejected" ? `the saved copies are not known: ${messageOf(saved.reason)}` : undefined,
  };
  return { copies, location, replaced, unknown };
}

export function isCopyTime(value: unknown): value is number {
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 0 && value <= timeMsMax;
}

/** The node is not trusted, so only values of the right type are taken. */
async function readDetails(
  client: Pick<KubeClient, "raw">,
  { volume, node }: ClaimPlace,
  signal: AbortSignal | undefined,
): Promise<Partial<VolumeDetails>> {
  const nodeName = volume && localPathNode(volume);
  if (nodeName === undefined || node === undefined || !reportsVolumes(node)) return {};
  if (!isReady(node)) throw new OperationError("unavailable", `${nodeName} is not ready`);
  const path = nodeVolumePath(nodeName, volume?.metadata?.name ?? "", "details");
  const { pointsAtMs, replaced } = await requestJson(client, { method: "POST", path, ...(signal && { signal }) });
  const given = Object(replaced) as Readonly<Record<string, unknown>>;
  return {
    pointsAtMs: Array.isArray(pointsAtMs) ? pointsAtMs.filter(isCopyTime) : [],
    replaced: isCopyTime(given["atMs"])
      ? { atMs: given["atMs"], path: typeof given["path"] === "string" ? given["path"] : undefined }
      : undefined,
  };
}

async function requestJson(
  client: Pick<KubeClient, "raw">,
  request: Parameters<KubeClient["raw"]>[0],
): Promise<Readonly<Record<string, unknown>>> {
  const { statusCode, body } = await client.raw(request);
  const parsed = statusCode < 300 ? jsonObjectOf(utf8Text(body)) : undefined;
  if (parsed === undefined) throw new OperationError("unavailable", failureText(statusCode, utf8Text(body)));
  return parsed;
}
