// A cluster in memory, with the controller manager's real plan and kubelets that copy at once.
import {
  copyReportAnnotation,
  holdingOf,
  localPath,
  localPathNode,
  volumeAnnotations,
  volumeCopies,
  withHolding,
  type CopyReport,
  type Holding,
  type Lease,
  type Node,
  type PersistentVolume,
  type Pod,
} from "@triarch/apimachinery";
import type { KubeClient } from "@triarch/client";
import { nodesByName } from "@triarch/plans";
import { systemPlatform } from "@triarch/platform";
import { claimKeyOf, nameOf, planHoldings, claimNamesOf } from "@triarch/reconcile";
import type { RestoreContext } from "../src/volumes/restore-options.ts";

export const startMs = Date.UTC(2027, 0, 1);

export function volumeOn(node: string, name: string, holding: Partial<Holding> = {}): PersistentVolume {
  const annotations = {
    [volumeAnnotations.provisionedBy]: localPath.provisioner,
    [volumeAnnotations.selectedNode]: node,
  };
  const volume: PersistentVolume = {
    metadata: { name: `pv-${name}`, uid: name, annotations },
    spec: { claimRef: { namespace: "shop", name, uid: name }, capacity: { storage: "1Gi" }, local: { path: "/v" } },
    status: { phase: "Bound" },
  };
  const standby = { standby: "w2", keepers: ["w2"], chosenAtMs: startMs - 3_600_000 };
  return withHolding(volume, { generation: 0, lineage: "l", lagMs: 60_000, ...standby, ...holding });
}

export function copyOf(name: string, ageMs: number, more: Partial<CopyReport> = {}): CopyReport {
  return { volume: `pv-${name}`, kind: "standby", lineage: "l", copy: "c", atMs: startMs - ageMs, ...more };
}

export function nodeWith(name: string, copies: readonly CopyReport[] = [], { ready = "True", report = {} } = {}): Node {
  const annotations = {
    [copyReportAnnotation]: JSON.stringify({ copies }),
    [volumeCopies.reportAnnotation]: JSON.stringify(report),
    [localPath.restoredAnnotation]: "all",
  };
  const status = { conditions: [{ type: "Ready", status: ready }], allocatable: { pods: "110" } };
  return { metadata: { name, annotations }, status };
}

export function podUsing(...claims: readonly string[]): Pod {
  const owner = { apiVersion: "apps/v1", kind: "StatefulSet", name: "db", uid: "db", controller: true };
  const volumes = claims.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } }));
  return {
    metadata: { namespace: "shop", name: "db-0", ownerReferences: [owner] },
    spec: { nodeName: "w1", containers: [], volumes },
  };
}

export class StandbyCluster {
  volumes: readonly PersistentVolume[];
  nodes: readonly Node[];
  pods: readonly Pod[] = [];
  leases: readonly Lease[] = [];
  /** What the command has said, in order. */
  readonly said: string[] = [];
  readonly interruption = new AbortController();
  /** Runs whenever the command waits. */
  onWait = (): void => this.advance();
  #elapsedMs = 0;

  constructor(volumes: readonly PersistentVolume[], nodes: readonly Node[]) {
    [this.volumes, this.nodes] = [volumes, nodes];
  }

  advance(): void {
    this.reconcile();
    this.nodes = this.nodes.map((node) => this.#reported(node));
  }

  reconcile(): void {
    const { writes } = planHoldings({
      volumes: this.volumes,
      nodes: nodesByName(this.nodes),
      classOf: () => undefined,
      claimOf: () => undefined,
      volumeOf: (claim) => this.volumes.find((volume) => claimKeyOf(volume) === claim),
      podsUsing: (claim) => this.pods.filter((pod) => claimNamesOf(pod).includes(claim.slice("shop/".length))),
      podsOn: () => [],
      templateOf: () => ({ containers: [] }),
      mayRunOn: () => false,
      lagMs: 60_000,
      nowMs: startMs + this.#elapsedMs,
      newId: () => "id",
    });
    for (const { volume } of writes.flat()) this.#store(volume);
  }

  /** @param transfer the kubelets' routes */
  context(transfer?: (request: { readonly path: string }) => Promise<unknown>): RestoreContext {
    const listed = (resource: string): readonly Pick<Node, "metadata">[] => {
      const claims = this.volumes.map(({ metadata, spec }) => ({
        metadata: { ...spec?.claimRef },
        spec: { volumeName: metadata?.name ?? "" },
      }));
      const { volumes: persistentvolumes, nodes, pods, leases } = this;
      return { persistentvolumes, nodes, pods, leases, persistentvolumeclaims: claims }[resource] ?? [];
    };
    type Ref = Parameters<KubeClient["list"]>[0];
    const client = {
      list: async ({ resource }: Ref) => ({ items: listed(resource), metadata: {} }),
      get: async ({ resource }: Ref, { name }: { name: string }) =>
        listed(resource).find(({ metadata }) => metadata?.name === name),
      update: async (_: Ref, volume: PersistentVolume) => this.#store(volume),
      transfer,
    };
    const sleep = async (forMs: number): Promise<void> => {
      this.#elapsedMs += forMs;
      this.onWait();
      this.interruption.signal.throwIfAborted();
    };
    const clock = { nowMs: () => startMs + this.#elapsedMs, monotonicMs: () => this.#elapsedMs };
    const say = (text: string): void => void (this.said.at(-1) === text || this.said.push(text));
    const after = systemPlatform.timers.after.bind(systemPlatform.timers);
    return {
      platform: { ...systemPlatform, clock, timers: { sleep, after } } as unknown as RestoreContext["platform"],
      client: client as unknown as RestoreContext["client"],
      progress: { note: say, step: (_, work) => work({ detail: say }) },
      announce: say,
      confirm: async () => say("?"),
      signal: this.interruption.signal,
    };
  }

  #store(changed: PersistentVolume): void {
    this.volumes = this.volumes.map((volume) => (nameOf(volume) === nameOf(changed) ? changed : volume));
  }

  #reported(node: Node): Node {
    const name = nameOf(node);
    const moving = this.volumes.flatMap((volume) => {
      const handover = holdingOf(volume)?.handover;
      return handover === undefined ? [] : { ...handover, volume, claim: volume.metadata?.uid ?? "" };
    });
    if (node.status?.conditions?.[0]?.status !== "True" || moving.length === 0) return node;
    const copies = moving
      .filter(({ to }) => to === name)
      .map(({ claim, id }) => copyOf(claim, 0, { caughtUpFor: id, finalFor: id, doneBytes: 1_024, totalBytes: 2_048 }));
    const held = moving.filter(({ volume }) => localPathNode(volume) === name);
    const reports = held.map(({ volume, claim, id, phase }) => {
      const step = phase === "arriving" ? { arrivedFor: id } : { stoppedFor: id };
      return [nameOf(volume), { uid: claim, kind: "pooled", ...step }] as const;
    });
    return nodeWith(name, copies, { report: Object.fromEntries(reports) });
  }
}
