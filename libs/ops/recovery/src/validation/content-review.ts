// Decides, before a restore replaces anything, whether the API server can serve every row.
import { isProtobuf } from "@triarch/api";
import { listAt, objectAt, parseIpRange } from "@triarch/apimachinery";
import type { EncryptionConfiguration } from "@triarch/encryption";
import type { RowReview } from "@triarch/etcd-server";
import { OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { RowValidator } from "./row-validator.ts";
import { ResourceFinder, RowDecoder, type KeyResource } from "../rows/stored-objects.ts";

const listedRowsMax = 20;
const bookkeepingKey = /^\/registry\/(?:ranges|masterleases|peerserverleases)\//;
const serviceCidrKey = "/registry/servicecidrs/kubernetes";
/** Where Kubernetes recorded the Service ranges before it had ServiceCIDR objects. */
const legacyRangeKeys = ["/registry/ranges/serviceips", "/registry/ranges/secondaryserviceips"];

export interface ReviewOptions {
  readonly encryption: EncryptionConfiguration | undefined;
  /** Threads that decode rows beside the calling one. */
  readonly workers: number;
  readonly dropUnreadable: boolean;
  readonly omit: readonly string[];
}

/** Only the newest version of each key counts, because a restore compacts the history. */
export class ContentReview implements RowReview, AsyncDisposable {
  readonly #decoder: RowDecoder;
  readonly #validator: RowValidator;
  readonly #resources = new ResourceFinder();
  readonly #dropUnreadable: boolean;
  readonly #omitted: Set<string>;
  readonly #unserved = new Set<string>();
  readonly #ranges = new Map<string, string>();
  #unreadable: ReadonlyMap<string, string> = new Map();

  constructor(platform: Platform, { encryption, workers, dropUnreadable, omit }: ReviewOptions) {
    this.#decoder = new RowDecoder(encryption);
    this.#validator = new RowValidator(platform, encryption, workers);
    this.#dropUnreadable = dropUnreadable;
    this.#omitted = new Set(omit);
  }

  readonly visit = (key: string, value: Uint8Array | undefined): void => {
    if (this.#unserved.size > 0) this.#unserved.delete(key);
    if (!key.startsWith("/registry/")) return;
    if (bookkeepingKey.test(key)) return this.#visitBookkeeping(key, value);
    const resource = this.#resources.of(key);
    if (resource !== undefined) this.#validator.add(key, value);
    if (value === undefined) return;
    if (resource === undefined) this.#unserved.add(key);
    else if (key === serviceCidrKey) this.#visitServiceCidr(resource, value);
  };

  async finish(): Promise<ReadonlySet<string>> {
    this.#unreadable = await this.#validator.finish();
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

  [Symbol.asyncDispose](): Promise<void> {
    return this.#validator[Symbol.asyncDispose]();
  }

  #visitServiceCidr(resource: KeyResource, value: Uint8Array): void {
    const object = this.#decoder.tryDecode(resource, serviceCidrKey, value);
    if (typeof object === "string") return; // The validator reports it.
    const cidrs = listAt(objectAt(object, "spec") ?? {}, "cidrs").filter((cidr) => typeof cidr === "string");
    this.#ranges.set(serviceCidrKey, cidrs.join());
  }

  /** kube-apiserver's own allocation bitmaps and endpoint leases are omitted; the servers rebuild theirs. */
  #visitBookkeeping(key: string, value: Uint8Array | undefined): void {
    if (value === undefined || !isProtobuf(value)) return;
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
