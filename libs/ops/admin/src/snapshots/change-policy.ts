// Changes the backup policy by editing `spec.backup` of the Cluster object, and waits until every server has checked it.
import { isDeepStrictEqual } from "node:util";
import {
  backupRequestOf,
  type ClusterConnection,
  objectRefs,
  withBackupRequest,
  withMirroredBackup,
} from "@triarch/cluster-api";
import {
  backupKeys,
  type BackupRecords,
  cipherOf,
  encodeRecord,
  type Proposal,
  reviewMsMax,
  specOfPolicy,
} from "@triarch/backups";
import { utf8 } from "@triarch/base";
import { ApiError, type KubeClient } from "@triarch/client";
import { pollUntil } from "@triarch/platform";
import { messageOf, OperationError } from "@triarch/reporting";
import { newestMember, withMember } from "@triarch/recovery";
import { isTransient, readClusterObject } from "../cluster/objects.ts";
import { readRecords } from "../backup-state/records.ts";

interface Change {
  readonly cluster: ClusterConnection;
  readonly client: KubeClient;
  readonly proposal: Proposal;
  readonly signal: AbortSignal | undefined;
}

const pollMs = 200;
const requestTimeoutMs = 5_000;
/** Covers an election. */
const writePatienceMs = 20_000;
/** A new leader begins the review again. */
const reviewPatienceMs = 2 * reviewMsMax;
const replaced = "another change replaced it";
const mayTakeEffect = "it may still take effect; see `triarch snapshot schedule`";

/** @returns the records with the new policy. @throws OperationError "rejected", "timeout", "interrupted" */
export async function changePolicy(
  cluster: ClusterConnection,
  proposal: Proposal,
  signal: AbortSignal | undefined,
): Promise<BackupRecords> {
  await using cleanup = new AsyncDisposableStack();
  const client = cleanup.adopt(await cluster.connect("triarch-schedule", requestTimeoutMs), (opened) => opened.close());
  const change = { cluster, client, proposal, signal };
  const route = await until(change, writePatienceMs, () => request(change));
  const outcome = await until(change, reviewPatienceMs, () => outcomeOf(change, route));
  if (typeof outcome !== "string") return outcome;
  // If this fails, the spec keeps the rejected values, and `status.backup` says so.
  if (route === "object") await until(change, writePatienceMs, () => withdraw(change)).catch(() => undefined);
  throw new OperationError("rejected", `the backup policy was rejected: ${outcome}`, {
    remedy: "nothing was changed; files and credentials must be on every server, whose environment is not this shell's",
  });
}

/** Where no leader serves requests, because it has just started, the proposal is stored directly. */
async function request({ cluster, client, proposal }: Change): Promise<"object" | "store"> {
  const { id, policy, basedOn, namesDirectory = false } = proposal;
  const member = await newestMember(cluster);
  const { header } = await withMember(cluster, member, (store) => store.status());
  const storeId = (header?.clusterId ?? 0n).toString(16);
  const object = await readClusterObject(client);
  const status = object?.status?.backup;
  if (object === undefined || status?.requestId === undefined || status.storeId !== storeId) {
    await withMember(cluster, member, (store) =>
      store.put({ key: utf8(backupKeys.proposal), value: encodeRecord(proposal) }),
    );
    return "store";
  }
  // An earlier attempt may have lost its response.
  if (backupRequestOf(object)?.id === id) return "object";
  const wanted = { id, storeId, basedOn, namesDirectory, isPlain: cipherOf(policy) === undefined };
  await client.update(objectRefs.clusters, withBackupRequest(object, specOfPolicy(policy), wanted));
  return "object";
}

/** @returns the records once it is accepted, or why it is rejected */
async function outcomeOf(
  { cluster, client, proposal }: Change,
  route: "object" | "store",
): Promise<BackupRecords | string | undefined> {
  // The leader stores the proposal before the status, so they are read in the other order.
  const object = route === "object" ? await readClusterObject(client) : undefined;
  const records = await readRecords(cluster);
  const stored = records.proposal;
  if (stored?.id === proposal.id) {
    if (stored.outcome === "rejected") return stored.reason ?? replaced;
    if (!isDeepStrictEqual(specOfPolicy(stored.policy), specOfPolicy(proposal.policy))) return replaced;
    return stored.outcome === "accepted" ? records : undefined;
  }
  if (object === undefined || backupRequestOf(object)?.id !== proposal.id) return replaced;
  const status = object.status?.backup;
  if (status?.requestId !== proposal.id) return undefined;
  return status.phase === "Rejected" ? status.message : replaced;
}

/** Puts the policy in effect back into the spec, unless a later change is there. */
async function withdraw({ cluster, client, proposal }: Change): Promise<true> {
  const object = await readClusterObject(client);
  if (object === undefined || backupRequestOf(object)?.id !== proposal.id) return true;
  const { policy, policyRevision, proposal: stored } = await readRecords(cluster);
  const isUnderReview = stored !== undefined && stored.outcome === undefined;
  if (isUnderReview) return true;
  await client.update(
    objectRefs.clusters,
    withMirroredBackup(object, policyRevision === 0 ? undefined : specOfPolicy(policy)),
  );
  return true;
}

/** Polls until `probe` returns a value, through conflicts and unavailable servers. */
async function until<T>(
  { cluster, signal }: Change,
  patienceMs: number,
  probe: () => Promise<T | undefined>,
): Promise<T> {
  let failure = "";
  const found = await pollUntil(cluster.platform, { timeoutMs: patienceMs, intervalMs: pollMs }, async () => {
    if (signal?.aborted === true) throw new OperationError("interrupted", "interrupted", { remedy: mayTakeEffect });
    failure = "the leader did not review the policy";
    try {
      return await probe();
    } catch (error) {
      if (error instanceof ApiError && !isTransient(error)) throw error;
      failure = `the cluster does not respond: ${messageOf(error)}`;
      return undefined;
    }
  });
  if (found === undefined) throw new OperationError("timeout", failure, { remedy: mayTakeEffect });
  return found;
}
