// The guard's Lease. Every write is conditional, so of several that are in flight only one is stored.
import { guardLeaseName, guardNamespace, microTimeText, type Lease, type Node } from "@triarch/apimachinery";
import { ApiError, resourceRefs, type KubeClient } from "@triarch/client";
import { guardRecordOf, withGuardRecord, type GuardRecord } from "@triarch/failover";
import type { Platform } from "@triarch/platform";

interface Options {
  readonly client: KubeClient;
  readonly nodeName: string;
  /** The client leaves a lost server much sooner by itself. */
  readonly timeoutMs: number;
}

export class GuardLease {
  readonly #platform: Platform;
  readonly #options: Options;
  /** Undefined after a failure. */
  #stored: Lease | undefined;

  constructor(platform: Platform, options: Options) {
    this.#platform = platform;
    this.#options = options;
  }

  /** Makes no request if the last write succeeded. @param onFound may throw, to keep the record from being overwritten */
  async read(onFound: (record: GuardRecord | undefined) => void): Promise<void> {
    if (this.#stored !== undefined) return;
    const key = { namespace: guardNamespace, name: guardLeaseName(this.#options.nodeName) };
    const found = await this.#options.client.get<Lease>(resourceRefs.leases, key, this.#bounded()).catch(ifAbsent);
    onFound(guardRecordOf(found));
    this.#stored = found ?? (await this.#create(key));
  }

  /** Call `read` first. */
  async write(record: GuardRecord): Promise<void> {
    const spec = { holderIdentity: record.node, renewTime: microTimeText(this.#platform.clock.nowMs()) };
    const lease = withGuardRecord({ ...this.#stored, spec }, record);
    this.#stored = undefined;
    this.#stored = await this.#options.client.update<Lease>(resourceRefs.leases, lease, this.#bounded());
  }

  /** It belongs to the Node, and is deleted with it. */
  async #create(key: { readonly namespace: string; readonly name: string }): Promise<Lease> {
    const { client, nodeName: name } = this.#options;
    const uid = (await client.get<Node>(resourceRefs.nodes, { name }, this.#bounded())).metadata?.uid ?? "";
    const ownerReferences = [{ apiVersion: "v1", kind: "Node", name, uid }];
    return client.create<Lease>(resourceRefs.leases, { metadata: { ...key, ownerReferences } });
  }

  #bounded(): { readonly signal: AbortSignal } {
    return { signal: this.#platform.timers.timeout(this.#options.timeoutMs) };
  }
}

function ifAbsent(error: unknown): undefined {
  if (error instanceof ApiError && error.code === 404) return undefined;
  throw error;
}
