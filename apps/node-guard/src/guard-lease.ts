// The guard's Lease, and its run. Every write is conditional, so of several that are in flight only one is stored.
import { guardLeaseName, guardNamespace, microTimeText, type Lease, type Node } from "@triarch/apimachinery";
import { ApiError, resourceRefs, type KubeClient } from "@triarch/client";
import { guardRecordOf, withGuardRecord, type GuardRecord } from "@triarch/failover";
import type { Platform } from "@triarch/platform";

interface Options {
  readonly client: KubeClient;
  readonly nodeName: string;
  readonly port: number;
}

/** An attempt at a server that has just been lost must leave time for others before the guard suspects an outage. */
const attemptTimeoutMs = 2_000;

export class GuardLease {
  readonly #platform: Platform;
  readonly #options: Options;
  /** Undefined once the guard is stopping. */
  #run: string | undefined;
  /** Undefined after a failure. */
  #stored: Lease | undefined;
  /** The last that was acknowledged. */
  #written: GuardRecord | undefined;

  constructor(platform: Platform, options: Options) {
    this.#platform = platform;
    this.#options = options;
    this.#run = this.#newRun();
  }

  get run(): string | undefined {
    return this.#run;
  }

  endRun(): void {
    this.#run &&= this.#newRun();
  }

  stop(): void {
    this.#run = undefined;
  }

  /**
   * Makes no request if the last write succeeded.
   * @param onFenced is called before the verdict can be overwritten. A Lease that was deleted may have had one.
   */
  async read(onFenced: () => void): Promise<void> {
    if (this.#stored !== undefined) return;
    const key = { namespace: guardNamespace, name: guardLeaseName(this.#options.nodeName) };
    const found = await this.#options.client.get<Lease>(resourceRefs.leases, key, this.#bounded()).catch(ifAbsent);
    const record = guardRecordOf(found);
    const written = this.#written;
    const isInterrupted =
      record?.verdict !== undefined || (written !== undefined && (record?.renewal ?? 0) < written.renewal);
    if (isInterrupted) this.endRun();
    if (record?.verdict?.kind === "fenced" || (found === undefined && written !== undefined)) onFenced();
    this.#stored = found ?? (await this.#create(key));
  }

  /** Call `read` first. */
  async write(content: Pick<GuardRecord, "commitment" | "obstacle">): Promise<void> {
    const { client, nodeName: node, port } = this.#options;
    const stored = this.#stored ?? {};
    this.#stored = undefined;
    const renewal = Math.max(guardRecordOf(stored)?.renewal ?? 0, this.#written?.renewal ?? 0) + 1;
    const record = { node, run: this.#run, renewal, port, ...content };
    const spec = { holderIdentity: node, renewTime: microTimeText(this.#platform.clock.nowMs()) };
    this.#stored = await client.update<Lease>(
      resourceRefs.leases,
      withGuardRecord({ ...stored, spec }, record),
      this.#bounded(),
    );
    this.#written = record;
  }

  /** It belongs to the Node, and is deleted with it. */
  async #create(key: { readonly namespace: string; readonly name: string }): Promise<Lease> {
    const { client, nodeName: name } = this.#options;
    const uid = (await client.get<Node>(resourceRefs.nodes, { name }, this.#bounded())).metadata?.uid ?? "";
    const ownerReferences = [{ apiVersion: "v1", kind: "Node", name, uid }];
    return client.create<Lease>(resourceRefs.leases, { metadata: { ...key, ownerReferences } });
  }

  #bounded(): { readonly signal: AbortSignal } {
    return { signal: this.#platform.timers.timeout(attemptTimeoutMs) };
  }

  #newRun(): string {
    return this.#platform.random.bytes(8).toString("hex");
  }
}

function ifAbsent(error: unknown): undefined {
  if (error instanceof ApiError && error.code === 404) return undefined;
  throw error;
}
