// Stores the servers' reports and the files' inventories, as Secrets in kube-system: an inventory decides what is
// deleted, and an error message may quote a manifest.
import { hash } from "node:crypto";
import { type JsonObject, objectAt, textAt, timeText } from "@triarch/apimachinery";
import { type EncodedObject, isReadable, type ResourceStore, StorageError } from "@triarch/api-storage";
import { type Clock, parseUntrustedJson } from "@triarch/base";
import { resourceOf } from "../bootstrap/bootstrap.ts";
import type { Inventory, ServerReport } from "./plan-manifests.ts";

export interface RecordParts {
  readonly store: ResourceStore;
  readonly clock: Clock;
  readonly newUid: () => string;
}

export interface Records {
  /** Sorted by server. */
  readonly reports: readonly ServerReport[];
  /** By file. */
  readonly inventories: ReadonlyMap<string, Inventory>;
}

type RecordKind = "report" | "inventory";

const secrets = resourceOf("", "v1", "secrets");
const namespace = "kube-system";
/** `triarch status` selects the reports by it. */
const recordLabel = "triarch.dev/manifests";

/** The name under which the built-in ingress is recorded. It is no file's, because it has no extension. */
export const ingressFile = "the setting ingress";

export class ManifestRecords {
  readonly #parts: RecordParts;
  readonly #decoded = new WeakMap<EncodedObject, unknown>();

  constructor(parts: RecordParts) {
    this.#parts = parts;
  }

  /** A linearizable read. @throws Error if a record is unreadable: acting without it could break I1 */
  async read(): Promise<Records> {
    const labelSelector = { matches: (labels: Readonly<Record<string, string>>) => recordLabel in labels };
    const { items } = await this.#parts.store.list(secrets, { namespace, labelSelector });
    const ofKind = (kind: RecordKind): unknown[] =>
      items.filter((item) => item.labels()[recordLabel] === kind).map((item) => this.#decode(item));
    const reports = (ofKind("report") as ServerReport[]).sort((left, right) => (left.server < right.server ? -1 : 1));
    return {
      reports,
      inventories: new Map((ofKind("inventory") as Inventory[]).map((record) => [record.file, record])),
    };
  }

  /** Whether the cluster may still have objects of that file. */
  async hasObjectsOf(file: string): Promise<boolean> {
    let inventory: Inventory | undefined;
    // An update that changes nothing is a read that needs no cache of the Secrets.
    await this.#write("inventory", file, (current) => (inventory = current as Inventory | undefined));
    return inventory !== undefined && inventory.objects.length + inventory.obsolete.length > 0;
  }

  async writeReport(report: ServerReport): Promise<void> {
    await this.#write("report", report.server, () => report);
  }

  async deleteReport(server: string): Promise<void> {
    await this.#write("report", server, () => undefined);
  }

  /** @returns false if another server has changed it since `expected` was read */
  async writeInventory(next: Inventory, expected: Inventory | undefined): Promise<boolean> {
    let isWritten = false;
    await this.#write("inventory", next.file, (current) => {
      isWritten = JSON.stringify(current) === JSON.stringify(expected);
      return isWritten ? next : current;
    });
    return isWritten;
  }

  /** Does nothing if it is absent. */
  async updateInventory(file: string, change: (current: Inventory) => Inventory): Promise<void> {
    await this.#write("inventory", file, (current) =>
      current === undefined ? undefined : change(current as Inventory),
    );
  }

  async #write(kind: RecordKind, subject: string, change: (current: unknown) => unknown): Promise<void> {
    const { store, clock, newUid } = this.#parts;
    const name = `triarch-manifests-${kind}-${hash("sha256", subject).slice(0, 16)}`;
    await store
      .update(
        secrets,
        { namespace, name },
        (item) => {
          const current = item === undefined ? undefined : this.#decode(item);
          const next = change(current);
          if (JSON.stringify(next) === JSON.stringify(current)) return { kind: "none" };
          if (next === undefined) return { kind: "delete" };
          const metadata = objectAt(item?.object() ?? {}, "metadata") ?? {
            namespace,
            name,
            uid: newUid(),
            creationTimestamp: timeText(clock.nowMs()),
            annotations: { [recordLabel]: subject },
          };
          const object: JsonObject = {
            kind: "Secret",
            apiVersion: "v1",
            metadata: { ...metadata, labels: { [recordLabel]: kind } },
            data: { record: Buffer.from(JSON.stringify(next)).toString("base64") },
            type: recordLabel,
          };
          return { kind: "put", object };
        },
        { createIfAbsent: true },
      )
      .catch((error: unknown) => {
        // The store reports this when an absent record stays absent.
        if (!(error instanceof StorageError) || error.failure.code !== "notFound") throw error;
      });
  }

  #decode(item: EncodedObject): unknown {
    if (!this.#decoded.has(item)) {
      try {
        const text = isReadable(item) ? textAt(objectAt(item.object(), "data"), "record") : "";
        this.#decoded.set(item, parseUntrustedJson(Buffer.from(text, "base64").toString()));
      } catch (cause) {
        throw new Error(`the Secret ${namespace}/${item.name} is unreadable; delete it`, { cause });
      }
    }
    return this.#decoded.get(item);
  }
}
