// Decides, before a restore replaces anything, whether the API server can serve every row.
import { isProtobuf } from "@triarch/api";
import { listAt, objectAt, parseIpRange } from "@triarch/apimachinery";
import type { RowReview } from "@triarch/etcd-server";
import { messageOf, OperationError } from "@triarch/operation";
import { resourceOfKey, type KeyResource, type RowDecoder } from "./stored-objects.ts";

const listedRowsMax = 20;
const bookkeepingKey = /^\/registry\/(?:ranges|masterleases|peerserverleases)\//;
const serviceCidrKey = "/registry/servicecidrs/kubernetes";
/** Where Kubernetes recorded the Service ranges before it had ServiceCIDR objects. */
const legacyRangeKeys = ["/registry/ranges/serviceips", "/registry/ranges/secondaryserviceips"];

/** Only the newest version of each key counts, because a restore compacts the history. */
export class ContentReview implements RowReview {
  readonly #decoder: RowDecoder;
  readonly #dropUnreadable: boolean;
  readonly #omitted: Set<string>;
  readonly #unreadable = new Map<string, string>();
  readonly #unserved = new Set<string>();
  readonly #ranges = new Map<string, string>();
  /** Of the previous row, which the next one often shares. */
  #recent: { readonly prefix: string; readonly resource: KeyResource } | undefined;

  constructor(decoder: RowDecoder, options: { readonly dropUnreadable: boolean; readonly omit: readonly string[] }) {
    this.#decoder = decoder;
    this.#dropUnreadable = options.dropUnreadable;
    this.#omitted = new Set(options.omit);
  }

  readonly visit = (key: string, value: Uint8Array | undefined): void => {
    if (this.#unreadable.size > 0) this.#unreadable.delete(key);
    if (this.#unserved.size > 0) this.#unserved.delete(key);
    if (value === undefined || !key.startsWith("/registry/")) return;
    if (bookkeepingKey.test(key)) return this.#visitBookkeeping(key, value);
    const resource = this.#resourceOf(key);
    if (resource === undefined) return void this.#unserved.add(key);
    try {
      const object = this.#decoder.decode(resource, key, value);
      if (key !== serviceCidrKey) return;
      this.#ranges.set(
        key,
        listAt(objectAt(object, "spec") ?? {}, "cidrs")
          .filter((cidr) => typeof cidr === "string")
          .join(),
      );
    } catch (error) {
      this.#unreadable.set(key, messageOf(error));
    }
  };

  finish(): ReadonlySet<string> {
    if (this.#unreadable.size === 0 || this.#dropUnreadable)
      return new Set([...this.#omitted, ...this.#unreadable.keys()]);
    throw new OperationError(
      "damaged",
      `${this.#unreadable.size} of the snapshot's rows cannot be served:${this.#listUnreadable()}`,
      {
        remedy:
          "nothing was changed; supply the key, rewrite the objects in the source cluster, or omit them with --drop-unreadable",
      },
    );
  }

  /** The snapshot's Service ranges, comma-separated. */
  get serviceCidr(): string | undefined {
    const found =
      this.#ranges.get(serviceCidrKey) ?? legacyRangeKeys.flatMap((key) => this.#ranges.get(key) ?? []).join();
    return found.split(",").every((cidr) => parseIpRange(cidr) !== undefined) ? found : undefined;
  }

  get warnings(): readonly string[] {
    const unserved = new Set([...this.#unserved].map((key) => key.split("/", 3).join("/")));
    return [
      this.#unreadable.size > 0 ? `omitted unreadable rows:${this.#listUnreadable()}` : [],
      unserved.size > 0
        ? `kept rows of resources that this API does not serve: ${JSON.stringify([...unserved].slice(0, listedRowsMax))}`
        : [],
    ].flat();
  }

  #resourceOf(key: string): KeyResource | undefined {
    if (this.#recent !== undefined && key.startsWith(this.#recent.prefix)) return this.#recent.resource;
    const resource = resourceOfKey(key);
    if (resource !== undefined) this.#recent = { prefix: `${resource.storagePrefix}/`, resource };
    return resource;
  }

  /** kube-apiserver's own allocation bitmaps and endpoint leases are omitted; the masters rebuild theirs. */
  #visitBookkeeping(key: string, value: Uint8Array): void {
    if (!isProtobuf(value)) return;
    this.#omitted.add(key);
    if (!legacyRangeKeys.includes(key)) return;
    const text = Buffer.from(value.subarray(0, 256)).toString("latin1");
    // The range is a protobuf string, so its length precedes it.
    const match = /[\da-f.:]+\/\d+/.exec(text);
    if (match !== null && value[match.index - 1] === match[0].length) this.#ranges.set(key, match[0]);
  }

  #listUnreadable(): string {
    const lines = [...this.#unreadable]
      .slice(0, listedRowsMax)
      .map(([key, reason]) => `\n  ${JSON.stringify(key)}: ${reason}`);
    const more = this.#unreadable.size - lines.length;
    return lines.join("") + (more > 0 ? `\n  and ${more} more; \`triarch snapshot check\` lists all` : "");
  }
}
