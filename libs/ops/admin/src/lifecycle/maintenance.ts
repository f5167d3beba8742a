// `triarch host maintenance`: requests or ends a host's maintenance, and follows it. The leader decides and drains.
import type { Lease, Node } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { ifExists, type ClusterConnection } from "@triarch/cluster-api";
import { parseMaintenanceRequest, type DrainOptions, type HostMaintenance } from "@triarch/plans";
import { durationText, OperationError, type Progress } from "@triarch/reporting";
import { readHosts } from "../cluster/objects.ts";
import { namesText } from "../status/volume-coverage.ts";
import { readClaimFacts } from "../volumes/read-claims.ts";
import { BlockedWatch } from "./blocked-watch.ts";
import { explainInterruption, LifecycleObject, type LifecycleState } from "./lifecycle-object.ts";

export interface MaintenanceOptions extends DrainOptions {
  /** How long to wait for the leader. The request stays afterwards. */
  readonly timeoutMs: number;
  readonly progress: Progress;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Resolves when the host may be turned off: its pods are gone, those with standbys run elsewhere, and it does not lead.
 * @throws OperationError "rejected", with nothing changed, if the quorum would be at risk
 */
export async function beginMaintenance(
  cluster: ClusterConnection,
  name: string,
  { timeoutMs, progress, signal, movesAllVolumes, acceptsDowntime }: MaintenanceOptions,
): Promise<void> {
  await using object = await LifecycleObject.open(cluster, signal);
  await requireHost(object, name);
  const id = cluster.platform.random.uuid();
  await object.request("maintenance", (stored) => ({
    hosts: [...requestedExcept(stored, name), { name, id, movesAllVolumes, acceptsDowntime }],
  }));
  const remedy = `the request stays; repeat the command to wait, or run \`triarch host maintenance ${name} off\``;
  const deadlineMs = cluster.platform.clock.monotonicMs() + timeoutMs;
  const watch = new BlockedWatch(cluster.platform.clock);
  const drained = progress.step(`Draining ${name}`, async (step) => {
    const outcome = await object.until((state) => {
      if (!isRequested(state, name)) throw new OperationError("rejected", "another client has ended the maintenance");
      const host = entryOf(state, name);
      // An earlier request's rejection says nothing about this one, and its drain may have left volumes.
      const isOwn = host?.id === id;
      if (host?.phase === "Drained" ? isOwn || !movesAllVolumes : host?.phase === "Rejected" && isOwn) return host;
      step.detail(host?.message ?? "");
      if (watch.hasLasted(host?.isBlocked === true)) {
        const accept = `run \`triarch host maintenance ${name} on --accept-downtime\` to evict such pods all the same, or `;
        throw new OperationError("rejected", `${name} is not drained: ${host?.message}`, {
          remedy: `the drain continues once that is corrected; ${movesAllVolumes ? "" : accept}end it with \`triarch host maintenance ${name} off\``,
        });
      }
      if (cluster.platform.clock.monotonicMs() < deadlineMs) return undefined;
      const cause = host?.message ? `: ${host.message}` : "";
      throw new OperationError("timeout", `${name} is not drained after ${durationText(timeoutMs)}${cause}`, {
        remedy,
      });
    });
    if (outcome.phase === "Drained") return;
    await withdraw(object, name);
    throw new OperationError("rejected", `${name} cannot go into maintenance: ${outcome.message}`, {
      remedy: "bring the other servers back, end their maintenance, or join more servers",
    });
  });
  await drained.catch(explainInterruption(remedy));
  const claims = await object.until((_, client) => readClaimFacts(client));
  const staying = claims.filter((facts) => facts.kind !== "foreign" && facts.node === name).map(({ claim }) => claim);
  if (staying.length > 0)
    progress.note(
      `${name} keeps the files of ${namesText(staying)}, so a pod that needs them is down until the maintenance ends`,
    );
}

/** Resolves when the host is released and its node, if it has one, is ready. */
export async function endMaintenance(
  cluster: ClusterConnection,
  name: string,
  { timeoutMs, progress, signal }: MaintenanceOptions,
): Promise<void> {
  await using object = await LifecycleObject.open(cluster, signal);
  // A host that was removed during its maintenance has no Host object.
  if (!isRequested(await object.read(), name)) await requireHost(object, name);
  await withdraw(object, name);
  const deadlineMs = cluster.platform.clock.monotonicMs() + timeoutMs;
  await progress.step(`Releasing ${name}`, () =>
    object.until((state) => {
      if (entryOf(state, name) === undefined) return true;
      if (cluster.platform.clock.monotonicMs() < deadlineMs) return undefined;
      throw new OperationError("timeout", `the leader has not released ${name}`, { remedy: "see `triarch status`" });
    }),
  );
  if ((await object.until((_, client) => unreadinessOf(cluster, client, name))) === "") return;
  await progress.step(`Waiting for node ${name}`, (step) =>
    object.until(async (_, client) => {
      const cause = await unreadinessOf(cluster, client, name);
      if (cause === "") return true;
      step.detail(cause);
      if (cluster.platform.clock.monotonicMs() < deadlineMs) return undefined;
      throw new OperationError("timeout", `the maintenance has ended, but node ${name} is not ready: ${cause}`, {
        remedy: `start triarch on ${name}, or run \`triarch doctor\` there`,
      });
    }),
  );
}

/** @returns "" if the node is ready, or there is none */
async function unreadinessOf({ platform }: ClusterConnection, client: KubeClient, name: string): Promise<string> {
  const node = await ifExists(client.get<Node>(resourceRefs.nodes, { name }));
  if (node === undefined) return "";
  const { status, message } = node.status?.conditions?.find(({ type }) => type === "Ready") ?? {};
  if (status !== "True") return message || "it has not reported";
  // The condition outlasts a machine that was just turned off. The Host and the Lease show that sooner.
  const state = (await readHosts(client)).find((host) => host.name === name)?.state ?? "Ready";
  if (state !== "Ready") return `its host is ${state.toLowerCase()}`;
  const lease = await ifExists(client.get<Lease>(resourceRefs.leases, { namespace: "kube-node-lease", name }));
  const { renewTime = "", leaseDurationSeconds = 0 } = lease?.spec ?? {};
  const isLate = platform.clock.nowMs() - Date.parse(renewTime) > leaseDurationSeconds * 1_000;
  return isLate ? "its kubelet does not renew its Lease" : "";
}

async function requireHost(object: LifecycleObject, name: string): Promise<void> {
  const hosts = await object.until((_, client) => readHosts(client));
  if (!hosts.some((host) => host.name === name))
    throw new OperationError("notFound", `there is no host ${name}`, { remedy: "see `kubectl get hosts`" });
}

function withdraw(object: LifecycleObject, name: string): Promise<void> {
  return object.request("maintenance", (stored) => {
    const hosts = requestedExcept(stored, name);
    return hosts.length === 0 ? undefined : { hosts };
  });
}

function requestedExcept(stored: unknown, name: string) {
  return parseMaintenanceRequest(stored).hosts.filter((host) => host.name !== name);
}

function isRequested({ object }: LifecycleState, name: string): boolean {
  return parseMaintenanceRequest(object.spec?.operations?.["maintenance"]).hosts.some((host) => host.name === name);
}

function entryOf({ maintenance }: LifecycleState, name: string): HostMaintenance | undefined {
  return maintenance?.hosts.find((host) => host.name === name);
}
