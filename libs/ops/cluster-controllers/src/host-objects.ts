// Mirrors the hosts' reports into Host objects, for kubectl and for monitoring. Nothing reads them back.
import { ifExists, objectKey, listObjects, applyObject } from "@triarch/access/internal";
import type { Clock } from "@triarch/base";
import type { KubeClient } from "@triarch/client/internal";
import { objectsGroup, objectRefs, type HostStatus, type HostObject } from "@triarch/objects";

/** An unchanged status is written again after this time, in case its object was deleted. */
const rewriteAfterMs = 300_000;
/** An agent cannot make a server write more often than this. */
const agentIntervalMsMin = 2_000;
/** Past this, the oldest entry is dropped and that host's status is written once more. */
const cachedHostsMax = 5_000;
const roleLabel = `${objectsGroup}/role`;

export class HostObjects {
  readonly #kube: () => KubeClient;
  readonly #clock: Clock;
  readonly #written = new Map<string, { readonly status: string; readonly atMs: number }>();
  #serverNames = "";

  constructor(kube: () => KubeClient, clock: Clock) {
    this.#kube = kube;
    this.#clock = clock;
  }

  /** The leader writes the hosts that it hears from itself, and deletes the Hosts of servers that have left. */
  async writeAll(statuses: ReadonlyMap<string, HostStatus>): Promise<void> {
    for (const [name, status] of statuses) if (this.#isDue(name, status, 0)) await this.#write(name, status, undefined);
    const serverNames = JSON.stringify([...statuses.keys()]);
    if (serverNames === this.#serverNames) return;
    const kube = this.#kube();
    for (const { metadata } of await listObjects<HostObject>(kube, objectRefs.hosts, {
      labelSelector: `${roleLabel}=server`,
    })) {
      if (!statuses.has(metadata.name)) await ifExists(kube.delete(objectRefs.hosts, objectKey(metadata.name)));
    }
    this.#serverNames = serverNames;
  }

  /** Another server may write the Hosts from now on. */
  forget(names: readonly string[]): void {
    for (const name of names) this.#written.delete(name);
    this.#serverNames = "";
  }

  /** @param nodeUid of the Node that owns the object; undefined if the agent may not write. Called only before a write. */
  async writeAgent(name: string, status: HostStatus, nodeUid: () => Promise<string | undefined>): Promise<void> {
    if (!this.#isDue(name, status, agentIntervalMsMin)) return;
    this.#remember(name, "");
    const uid = await nodeUid();
    if (uid !== undefined) await this.#write(name, status, uid);
  }

  #isDue(name: string, status: HostStatus, intervalMsMin: number): boolean {
    const { status: written = "", atMs = -Infinity } = this.#written.get(name) ?? {};
    return this.#clock.monotonicMs() - atMs >= (written === JSON.stringify(status) ? rewriteAfterMs : intervalMsMin);
  }

  async #write(name: string, status: HostStatus, nodeUid: string | undefined): Promise<void> {
    const ownerReferences = nodeUid === undefined ? [] : [{ apiVersion: "v1", kind: "Node", name, uid: nodeUid }];
    const metadata = { name, labels: { [roleLabel]: status.role }, ownerReferences };
    await applyObject(this.#kube(), objectRefs.hosts, { metadata });
    await applyObject<HostObject>(
      this.#kube(),
      objectRefs.hosts,
      { metadata: { name }, status },
      { subresource: "status" },
    );
    this.#remember(name, JSON.stringify(status));
  }

  #remember(name: string, status: string): void {
    this.#written.delete(name);
    this.#written.set(name, { status, atMs: this.#clock.monotonicMs() });
    if (this.#written.size > cachedHostsMax) this.#written.delete(this.#written.keys().next().value ?? "");
  }
}
