// Mirrors the hosts' reports into Host objects, for kubectl and for monitoring, and publishes their WireGuard keys there.
import {
  applyObject,
  type HostObject,
  type HostStatus,
  ifExists,
  listObjects,
  objectKey,
  objectRefs,
  objectsGroup,
} from "@triarch/cluster-api";
import type { WireGuardRecord } from "@triarch/apimachinery";
import { BoundedMap, type Clock } from "@triarch/base";
import type { KubeClient } from "@triarch/client";

/** An unchanged status is written again after this time, in case its object was deleted. */
const rewriteAfterMs = 300_000;
/** An agent cannot make a server write more often than this. */
const agentIntervalMsMin = 2_000;
/** Past this, the oldest entry is dropped and that host's status is written once more. */
const cachedHostsMax = 5_000;
const roleLabel = `${objectsGroup}/role`;
/** On a Host, which its agent cannot write: the advertised address is known to be that host's. */
export const confirmedAddressAnnotation = `${objectsGroup}/confirmed-address`;

export class HostObjects {
  readonly #kube: () => KubeClient;
  readonly #clock: Clock;
  readonly #written = new BoundedMap<string, { readonly status: string; readonly atMs: number }>(cachedHostsMax);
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

  /** It never creates a Host, so it cannot bring a removed host back. */
  async writeWireGuard(name: string, record: WireGuardRecord): Promise<"written" | "missing" | "taken"> {
    const hosts = await listObjects<HostObject>(this.#kube(), objectRefs.hosts);
    // WireGuard knows a peer by its key, so a host with another one's would be mistaken for it.
    if (
      hosts.some(({ metadata, status }) => metadata.name !== name && status?.wireguard?.publicKey === record.publicKey)
    )
      return "taken";
    const { site = null, privateAddress = null, directPorts = null } = record;
    if (await this.#patchWireGuard(name, { ...record, site, privateAddress, directPorts })) return "written";
    // An agent's Host is written again with its next report, and the servers' with the leader's next pass.
    this.forget([name]);
    return "missing";
  }

  /** The address that an administrator has confirmed, and the one that was last published with evidence. */
  async confirmedAddresses(name: string): Promise<readonly string[]> {
    const fieldSelector = `metadata.name=${name}`;
    const [host] = await listObjects<HostObject>(this.#kube(), objectRefs.hosts, { fieldSelector });
    const addresses = [host?.metadata.annotations?.[confirmedAddressAnnotation], host?.status?.wireguard?.address];
    return addresses.filter((address) => address !== undefined);
  }

  /** After a restore, the objects have keys that may have been retired since. The running hosts publish theirs again. */
  async dropWireGuardKeys(): Promise<void> {
    for (const { metadata, status } of await listObjects<HostObject>(this.#kube(), objectRefs.hosts)) {
      if (status?.wireguard === undefined) continue;
      // The server that saw the host at its address may not be among the restored ones.
      const annotations = { [confirmedAddressAnnotation]: status.wireguard.address };
      const key = objectKey(metadata.name);
      await ifExists(this.#kube().patch(objectRefs.hosts, key, { metadata: { annotations } }, { type: "merge" }));
      await this.#patchWireGuard(metadata.name, null);
    }
  }

  /** @returns whether the Host exists */
  async #patchWireGuard(name: string, wireguard: object | null): Promise<boolean> {
    const options = { type: "merge", subresource: "status", fieldManager: "triarch-wireguard" } as const;
    const patched = this.#kube().patch(objectRefs.hosts, objectKey(name), { status: { wireguard } }, options);
    return (await ifExists(patched)) !== undefined;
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
    this.#written.setNewest(name, { status, atMs: this.#clock.monotonicMs() });
  }
}
