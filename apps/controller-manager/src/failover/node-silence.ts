// For how long nothing of a node has been heard: not its kubelet, its guard or its kernel.
import { isIP } from "node:net";
import { hostAddresses, guardLeaseName, guardNamespace, parseTime, type Lease, type Node } from "@triarch/apimachinery";
import { type Lister, type ObjectKey, objectKey, resourceRefs } from "@triarch/client";
import { guardRecordOf, guardTiming, isMinority } from "@triarch/failover";
import { knock } from "@triarch/net";
import { nameOf, nodeReadiness } from "@triarch/reconcile";
import type { ControllerContext } from "../controller.ts";
import { ignore } from "../toolkit/errors.ts";

export const { suspicionMs } = guardTiming;
const knockWaitMs = 900;
const knockTimeoutMsMax = 10_000;

interface Sighting {
  readonly version: string | undefined;
  readonly atMs: number;
  /** For the first sighting by this leader: the age that the Lease claimed. */
  readonly claimedAgeMs: number;
}

export class NodeSilence {
  readonly #context: ControllerContext;
  readonly #nodes: Lister<Node>;
  readonly #leases: Lister<Lease>;
  /** By the key of a node's or a guard's Lease. */
  readonly #sightings = new Map<string, Sighting>();
  /** By node: when its kubelet or its kernel last showed that the machine is on. */
  readonly #respondedAtMs = new Map<string, number>();

  constructor(context: ControllerContext) {
    const leases = context.informers.get<Lease>(resourceRefs.leases);
    this.#context = context;
    this.#nodes = context.informers.get<Node>(resourceRefs.nodes).lister;
    this.#leases = leases.lister;
    leases.onChange(({ object }) => this.#sightings.has(objectKey(object)) && this.#sighting(objectKey(object)));
  }

  ofKubelet(name: string): number {
    return this.#nowMs - this.#sighting(keyText(kubeletKey(name))).atMs;
  }

  kubeletRenewTime(name: string): string | undefined {
    return this.#leases.get(keyText(kubeletKey(name)))?.spec?.renewTime;
  }

  /** 0 for a node without a guard. */
  ofGuard(name: string): number {
    const { version, atMs } = this.#sighting(keyText(guardKey(name)));
    return version === undefined ? 0 : this.#nowMs - atMs;
  }

  /** Knocks at a node whose kubelet is silent. @returns for how long the whole machine has been */
  async measure(node: Node): Promise<number> {
    const name = nameOf(node);
    if (!this.#isSuspect(node)) return 0;
    await this.#knock(node);
    if (!(await this.#isCacheCurrent(kubeletKey(name)))) this.#respondedAtMs.set(name, this.#nowMs);
    const hasGuard = this.#leases.get(keyText(guardKey(name))) !== undefined;
    const leasesMs = Math.min(this.ofKubelet(name), hasGuard ? this.ofGuard(name) : Infinity);
    return Math.min(leasesMs + this.#headStartMs(node), this.#nowMs - (this.#respondedAtMs.get(name) ?? -Infinity));
  }

  /** Of its kubelet and its kernel, without a new leader's head start. */
  ofMachine(name: string): number {
    return Math.min(this.ofKubelet(name), this.#nowMs - (this.#respondedAtMs.get(name) ?? -Infinity));
  }

  /** Of the nodes that were ready. */
  isMinority(): boolean {
    const ready = this.#nodes.list().filter((node) => nodeReadiness(node) !== "Unknown");
    return isMinority({ silent: ready.filter((node) => this.#isSuspect(node)).length, all: ready.length });
  }

  forget(name: string): void {
    for (const key of [kubeletKey(name), guardKey(name)]) this.#sightings.delete(keyText(key));
    this.#respondedAtMs.delete(name);
  }

  get #nowMs(): number {
    return this.#context.clock.monotonicMs();
  }

  #isSuspect(node: Node): boolean {
    return this.ofKubelet(nameOf(node)) + this.#headStartMs(node) >= suspicionMs;
  }

  /**
   * A new leader has missed the beginning of the silence if that machine ran the previous one, so it counts some of the
   * Lease's age. No proof rests on that, and a node whose clock is wrong responds to the knocks.
   */
  #headStartMs(node: Node): number {
    const { nodeFailoverMs = 0 } = this.#context.options;
    const { claimedAgeMs } = this.#sighting(keyText(kubeletKey(nameOf(node))));
    return knockTarget(node) === undefined ? 0 : Math.min(claimedAgeMs, nodeFailoverMs / 2);
  }

  /** A verdict changes the Lease too, and is no sign of life. */
  #sighting(key: string): Sighting {
    const lease = this.#leases.get(key);
    const version = lease && `${lease.spec?.renewTime} ${guardRecordOf(lease)?.renewal}`;
    const known = this.#sightings.get(key);
    if (known !== undefined && known.version === version) return known;
    const ageMs = this.#context.clock.nowMs() - (parseTime(lease?.spec?.renewTime ?? "") ?? Infinity);
    const sighting = { version, atMs: this.#nowMs, claimedAgeMs: known === undefined ? Math.max(0, ageMs) : 0 };
    this.#sightings.set(key, sighting);
    return sighting;
  }

  /** A stalled watch looks like a silent node. */
  async #isCacheCurrent(key: ObjectKey): Promise<boolean> {
    const cached = this.#leases.get(keyText(key));
    const stored = await this.#context.reader.get<Lease>(resourceRefs.leases, key).catch(ignore(404));
    return stored?.spec?.renewTime === cached?.spec?.renewTime;
  }

  /** It waits only briefly. A response over a slow link counts when it arrives. */
  async #knock(node: Node): Promise<void> {
    const { platform, options } = this.#context;
    const target = knockTarget(node);
    if (target === undefined) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = platform.timers.after(knockWaitMs, () => void platform.timers.nextTurn().then(resolve));
    void knock(platform, target, Math.min(knockTimeoutMsMax, (options.nodeFailoverMs ?? 0) / 2 + knockWaitMs)).then(
      (result) => {
        const name = nameOf(node);
        if (result !== "silent" && this.#nodes.get(name) !== undefined) this.#respondedAtMs.set(name, this.#nowMs);
        resolve();
      },
    );
    await promise;
    timer.cancel();
  }
}

export function knockTarget(node: Node): { readonly host: string; readonly port: number } | undefined {
  const port = node.status?.daemonEndpoints?.kubeletEndpoint?.Port ?? 0;
  return hasOwnKernel(node) && port >= 1 && port <= 65_535 ? { host: addressOf(node) ?? "", port } : undefined;
}

/** A node on a loopback address has no machine of its own. */
export function hasOwnKernel(node: Node): boolean {
  const host = addressOf(node);
  return host !== undefined && !host.startsWith("127.") && host !== "::1";
}

export function addressOf(node: Node): string | undefined {
  return hostAddresses(node).find((address) => isIP(address) !== 0);
}

export function guardKey(name: string): ObjectKey {
  return { namespace: guardNamespace, name: guardLeaseName(name) };
}

export function keyText({ namespace, name }: ObjectKey): string {
  return `${namespace}/${name}`;
}

function kubeletKey(name: string): ObjectKey {
  return { namespace: "kube-node-lease", name };
}
