// One pass over one NodePool: observe, plan, write the status, and only then act on it.
import { isDeepStrictEqual } from "node:util";
import {
  describeRemaining,
  ifExists,
  NodeDrain,
  objectKey,
  objectRefs,
  objectsGroup,
  setUnschedulable,
} from "@triarch/cluster-api";
import { randomSuffix, type Node } from "@triarch/apimachinery";
import { generateBootstrapToken } from "@triarch/auth";
import { resourceRefs, type KubeClient } from "@triarch/client";
import {
  ConditionTimers,
  isMachineName,
  type MachineClaims,
  machinePrefix,
  type NodePool,
  type NodePoolStatus,
  ownMachines,
  planPool,
  type PoolMachine,
  poolPolicy,
  specProblem,
  templateOf,
  typedSettings,
  virtualIpUrl,
} from "@triarch/plans";
import { messageOf, OperationError } from "@triarch/reporting";
import type { LeaderPass } from "../leader-task.ts";
import { releaseDeletedMachine } from "./deleted-machine.ts";
import type { ScalingAdvice } from "./autoscaler.ts";
import { deleteToken, issueAgentConfig } from "./machine-token.ts";
import { applyLabels, factsOf, hasLabels } from "./pool-nodes.ts";
import { callsInFlightMax, ProviderCalls, type CallContext } from "./provider-calls.ts";
import type { AgentProvider } from "./agent-provider.ts";

/** Keeps the object until its machines are gone. */
const finalizer = `${objectsGroup}/machines`;

export interface PoolPass extends LeaderPass, MachineClaims {
  readonly nodes: ReadonlyMap<string, Node>;
  readonly advice: ScalingAdvice;
}

const phaseKey = ({ name, phase }: PoolMachine): string => `${name} ${phase}`;

export class PoolController {
  readonly #calls: ProviderCalls;
  readonly #timers = new ConditionTimers();
  #drains = new Map<string, string>();
  readonly #nodeDrains = new Map<string, { readonly drain: NodeDrain; readonly hadClaims: boolean }>();
  /** The generation of the pool whose labels this server has applied to every Node. */
  #labelledGeneration: number | undefined;

  constructor({ clock }: Pick<LeaderPass, "clock">) {
    this.#calls = new ProviderCalls(clock);
  }

  /** @returns whether the pool is changing */
  async sync(stored: NodePool, pass: PoolPass): Promise<boolean> {
    const { topology, kube } = pass;
    const isDeleting = stored.metadata.deletionTimestamp !== undefined;
    const pool = isDeleting ? stored : await withFinalizer(kube, stored, true);
    const context = this.#contextOf(pool, pass);
    if (typeof context === "string") {
      const status = {
        desired: 0,
        ready: 0,
        ...pool.status,
        machines: ownMachines(pool, topology.clusterId),
        state: "Failing",
        message: context,
      } as const;
      await writeStatus(pass, pool, status);
      if (isDeleting && status.machines.length === 0) await withFinalizer(kube, pool, false);
      return false;
    }
    this.#calls.refreshList(context);
    const machines = await this.#withoutUsedTokens(kube, ownMachines(pool, topology.clusterId));
    const { status, created } = this.#plan(pool, machines, pass);
    await writeStatus(pass, pool, status);

    for (const machine of created) this.#create(pool, machine, context, pass);
    this.#calls.retain(status.machines);
    if (status.state !== "Paused") await this.#act(pool, status.machines, context, pass);
    const isGone = status.machines.length === 0 && (this.#calls.listed ?? this.#calls.listFailure) !== undefined;
    if (isDeleting && isGone) await withFinalizer(kube, pool, false);
    const onlyKeeps = status.machines.length > 0 && status.machines.every(({ keptFor }) => keptFor !== undefined);
    return status.state === "Progressing" || (status.state === "Deleting" && !onlyKeeps);
  }

  #plan(
    pool: NodePool,
    machines: readonly PoolMachine[],
    { topology, clock, random, nodes, claims, movable, advice }: PoolPass,
  ) {
    const prefix = machinePrefix(pool.metadata.name, topology.clusterId);
    const ages = this.#timers.observe(machines.map(phaseKey), clock.monotonicMs());
    const zones = new Map(machines.map(({ name, zone }) => [name, zone]));
    const { listed, listFailure } = this.#calls;
    const plan = planPool({
      policy: poolPolicy(pool),
      isDeleting: pool.metadata.deletionTimestamp !== undefined,
      status: { desired: pool.status?.desired ?? 0, machines },
      nodes: new Map([...nodes].map(([name, node]) => [name, factsOf(node, pool, zones.get(name))])),
      listed: listed && new Set([...listed].filter((name) => isMachineName(name, prefix))),
      createsMax: callsInFlightMax - this.#calls.inFlight,
      callOf: (machine) => this.#calls.stateOf(machine),
      ageMsOf: (machine) => ages.get(phaseKey(machine)) ?? 0,
      drains: this.#drains,
      wanted: advice.wanted.get(pool.metadata.name) ?? [],
      idle: advice.idle,
      idleWithClaims: advice.idleWithClaims,
      claims,
      movable,
      newMachine: () => ({
        name: prefix + randomSuffix(random),
        tokenId: pool.spec.provider.type === "exec" ? generateBootstrapToken({ platform: { random } }).id : undefined,
      }),
    });
    const model = nodes.get(plan.status.machines.find(({ phase }) => phase === "Ready")?.name ?? "");
    const status: NodePoolStatus = {
      ...plan.status,
      ...(listFailure !== undefined && { state: "Failing", message: listFailure }),
      template: model === undefined ? pool.status?.template : templateOf(pool, model),
    };
    return { status, created: plan.created };
  }

  /** @returns why the pool cannot work on this server, if it cannot */
  #contextOf(pool: NodePool, pass: PoolPass): CallContext | string {
    try {
      const provider = providerOf(pool, pass);
      const context = {
        provider,
        timeoutMs: poolPolicy(pool).providerTimeoutMs,
        signal: pass.signal,
        after: pass.after,
        onGone: (machine: string) => releaseDeletedMachine(pass.kube, machine),
      };
      return (pool.metadata.deletionTimestamp === undefined ? specProblem(pool.spec) : undefined) ?? context;
    } catch (error) {
      const remedy = error instanceof OperationError ? error.remedy : undefined;
      return [`${pass.leader.name}: ${messageOf(error)}`, remedy ?? []].flat().join("; ");
    }
  }

  async #withoutUsedTokens(kube: KubeClient, machines: readonly PoolMachine[]): Promise<PoolMachine[]> {
    const result: PoolMachine[] = [];
    for (const machine of machines) {
      const isUsed = machine.phase !== "Creating" && machine.phase !== "Joining";
      if (isUsed) await deleteToken(kube, machine);
      result.push(isUsed ? { ...machine, tokenId: undefined } : machine);
    }
    return result;
  }

  #create(pool: NodePool, machine: PoolMachine, context: CallContext, pass: PoolPass): void {
    const { topology, leader, clock } = pass;
    const { providerTimeoutMs, joinTimeoutMs } = poolPolicy(pool);
    // The kubeconfig names the virtual IP unless that does not respond.
    const { kubectl } = topology.urls;
    const joinUrl = kubectl === virtualIpUrl(topology.settings) ? kubectl : leader.endpoint.apiUrl;
    const expiresAtMs = clock.nowMs() + providerTimeoutMs + joinTimeoutMs;
    const agentConfig = (): Promise<string> => issueAgentConfig(pass, { pool, machine, joinUrl, expiresAtMs });
    const { name, zone } = machine;
    this.#calls.create(machine, { name, zone, taints: pool.spec.taints ?? [], agentConfig }, context);
  }

  async #act(pool: NodePool, machines: readonly PoolMachine[], context: CallContext, pass: PoolPass): Promise<void> {
    const { kube, nodes } = pass;
    const drains = new Map<string, string>();
    const isRelabelling = this.#labelledGeneration !== pool.metadata.generation;
    for (const machine of machines) {
      const { name, phase, zone } = machine;
      const node = nodes.get(name);
      // A machine with claims gets here only when the provider omits it, and one list may be wrong.
      const mayDestroy = !pass.claims.has(name);
      if (phase === "Abandoned" || phase === "Deleting") this.#calls.ensureDeleted(machine, context, { mayDestroy });
      if (node === undefined || phase === "Abandoned") continue;
      if (phase === "Deleting") {
        // Its pods and volumes are released only when the machine can no longer use them.
        const isGone = this.#calls.stateOf(machine)?.kind === "succeeded";
        if (isGone) await ifExists(kube.delete(resourceRefs.nodes, objectKey(name)));
      } else if (phase === "Draining") {
        drains.set(name, await this.#drain(name, pass));
      } else {
        if (machine.mustUncordon === true) await setUnschedulable(kube, name, false);
        if (isRelabelling || !hasLabels(node, pool, zone)) await applyLabels(kube, node, pool, zone);
      }
    }
    this.#drains = drains;
    for (const name of this.#nodeDrains.keys()) if (!drains.has(name)) this.#nodeDrains.delete(name);
    this.#labelledGeneration = pool.metadata.generation;
  }

  /** @returns what remains, or "" */
  async #drain(name: string, { kube, clock, claims }: PoolPass): Promise<string> {
    const known = this.#nodeDrains.get(name);
    const [drain, hadClaims] = [known?.drain ?? new NodeDrain(name), known?.hadClaims === true || claims.has(name)];
    this.#nodeDrains.set(name, { drain, hadClaims });
    // Otherwise its volumes are those of deleted claims, which end when their pods are evicted.
    const remaining = await drain.step(kube, clock, { movesAllVolumes: hadClaims, acceptsDowntime: !hadClaims });
    return remaining.length === 0 ? "" : describeRemaining(remaining);
  }
}

function providerOf(
  { metadata, spec }: NodePool,
  { localAgents, deployment, topology, programs }: PoolPass,
): AgentProvider {
  const { type, name = "", parameters = {} } = spec.provider;
  if (type === "local") {
    if (localAgents !== undefined) return localAgents(metadata.name);
    throw new OperationError("unsupported", "the local provider needs a cluster made by `triarch up`", {
      remedy: "use the exec provider",
    });
  }
  deployment.requireJoinable();
  const { clusterId, settings } = topology;
  const names = { name, pool: metadata.name, clusterId, prefix: machinePrefix(metadata.name, clusterId) };
  return programs.provider({ ...names, parameters, providersDir: typedSettings(settings).providersDir ?? "" });
}

/** Conditional, so that a server that no longer leads cannot act on an old status. */
async function writeStatus({ kube, logger }: PoolPass, pool: NodePool, planned: NodePoolStatus): Promise<void> {
  const status = JSON.parse(JSON.stringify({ ...planned, observedGeneration: pool.metadata.generation })) as object;
  if (isDeepStrictEqual(status, pool.status)) return;
  await kube.update(objectRefs.nodePools, { ...pool, status }, { subresource: "status" });
  const before = new Set(pool.status?.machines.map(phaseKey));
  for (const { name, phase, message } of planned.machines.filter((machine) => !before.has(phaseKey(machine)))) {
    const level = ["NotReady", "Abandoned", "Unknown"].includes(phase) ? "warn" : "info";
    logger[level](
      { pool: pool.metadata.name, node: name, phase },
      [`NodePool ${pool.metadata.name}: ${name} is ${phase}`, message ?? []].flat().join(": "),
    );
  }
}

async function withFinalizer(kube: KubeClient, pool: NodePool, isWanted: boolean): Promise<NodePool> {
  const { name, finalizers = [] } = pool.metadata;
  if (finalizers.includes(finalizer) === isWanted) return pool;
  const current = await kube.get<NodePool>(objectRefs.nodePools, { name });
  const others = (current.metadata.finalizers ?? []).filter((other) => other !== finalizer);
  if (!isWanted && (current.status?.machines.length ?? 0) > 0) return current;
  const metadata = { ...current.metadata, finalizers: isWanted ? [...others, finalizer] : others };
  return kube.update(objectRefs.nodePools, { ...current, metadata });
}
