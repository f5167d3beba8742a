// Reserves and releases the names and addresses of hosts.
//
// Invariants:
//  I1. A join reserves its name, address and API names together, in one conditional write to the list of joins in flight.
//  I2. It leaves that list only after its record is written. A later join reads the list first and the records second,
//      so it sees the earlier one in one of them, or its own write fails.
//  I3. A record for which certificates may exist is revoked, never deleted.
//  I4. A member's address goes to another host only after the member itself has reported from elsewhere. A request from
//      that address proves too little, because the member's pods send from it too.
import { cloudTaintKey, type Node } from "@triarch/apimachinery";
import { revokedRecord, type HostRecord } from "@triarch/auth";
import { addressOf, type ServerEndpoint, type Settings } from "@triarch/plans";
import { HttpFailure } from "@triarch/supervisor";
import { AddressTaken, overlapWith, requireFreeIdentity, type HostIdentity } from "./host-identity.ts";
import type { HostRegistry, JoinInFlight, Versioned } from "./host-registry.ts";

/** How long an unfinished join keeps its name and address, and how long a report that a host has left its address holds. */
const reservationMs = 2 * 60_000;
/** Past either bound, the host gets 503 and retries. */
const attemptsMax = 10;
const joinsInFlightMax = 200;

export interface Claim extends HostIdentity {
  readonly secretHash: string;
  readonly tokenId: string;
}

type JoinsInFlight = Versioned<{ readonly joins: readonly JoinInFlight[] }>;

/** The cluster that a host joins. */
export interface JoinedCluster {
  readonly settings: Settings;
  readonly servers: readonly ServerEndpoint[];
}

export class Reservations {
  readonly #registry: HostRegistry;
  readonly #nowMs: () => number;

  constructor(registry: HostRegistry, nowMs: () => number) {
    this.#registry = registry;
    this.#nowMs = nowMs;
  }

  /** May be repeated. @throws HttpFailure 409 if a name or the address belongs to another host */
  async reserve(claim: Claim, cluster: JoinedCluster): Promise<void> {
    await this.#untilWritten(() => this.#tryReserve(claim, cluster));
    await this.#leaveJoins(claim);
  }

  /**
   * Gives a member another address. If that is another host's, the member gives up its own meanwhile, so that hosts
   * which have swapped addresses do not wait for each other (I4).
   *
   * @throws HttpFailure 409, with the code "unavailable" while the address is another host's
   */
  async move(record: Versioned<HostRecord>, address: string, cluster: JoinedCluster): Promise<void> {
    const { name, role, secretHash, tokenId = "" } = record;
    const claim = { name, role, address, secretHash, tokenId };
    try {
      await this.#untilWritten(async () => this.#enterJoins(claim, await this.#otherJoins(claim), cluster));
    } catch (error) {
      if (!(error instanceof AddressTaken)) throw error;
      if (address !== record.address && !this.#isRecent(record.leftAddressAtMs, reservationMs / 4))
        await isWritten(this.#registry.put({ ...record, leftAddressAtMs: this.#nowMs() }));
      throw awaitingOwner(error);
    }
    await this.#registry.put({ ...record, address, leftAddressAtMs: undefined });
    await this.#leaveJoins(claim);
  }

  /** Whether the join is recent enough to keep its names without a Node. */
  isJoining({ joiningSinceMs }: Pick<HostRecord, "joiningSinceMs">): boolean {
    return this.#isRecent(joiningSinceMs, reservationMs);
  }

  /** The host's Node, unless that still waits for a host. */
  async ownNode(record: HostRecord): Promise<Node | undefined> {
    const node = await this.#registry.node(record.name);
    return node === undefined || awaitsHost(node, record) ? undefined : node;
  }

  /** The servers, with the API names that they have announced. */
  serverIdentities(servers: readonly ServerEndpoint[]): Promise<HostIdentity[]> {
    return Promise.all(
      servers.map(async ({ name, peerUrl }) => {
        const apiNames = (await this.#registry.get(name))?.apiNames;
        return { name, role: "server" as const, address: addressOf(peerUrl), apiNames };
      }),
    );
  }

  /**
   * Records a running server's API names, so that no server admits an agent under one of them.
   * @returns the agents whose certificates are already valid for one
   */
  async announce(server: HostIdentity & { readonly apiNames: readonly string[] }): Promise<readonly string[]> {
    const existing = await this.#registry.get(server.name);
    const own = existing?.role === "server" ? existing : { secretHash: "", replaced: existing && (true as const) };
    const record = { ...own, ...server, resourceVersion: existing?.resourceVersion };
    if (JSON.stringify(record) !== JSON.stringify(existing)) await this.#registry.put(record);
    const overlapping = await this.#agentsUnder(server.apiNames);
    return (await this.#present(overlapping)).map(({ name }) => name);
  }

  /** Ends an unfinished join. Its Node stays if it is older than the join, or an administrator has tainted or cordoned it. */
  async release(record: Versioned<HostRecord>): Promise<void> {
    const mayHaveCertificates = record.certified ?? record.replaced ?? record.tokenId === undefined;
    await (mayHaveCertificates ? this.#registry.put(revokedRecord(record)) : this.#registry.delete(record)); // I3
    if (record.adoptsNode === true) return;
    await this.#untilWritten(async () => {
      const node = await this.#registry.node(record.name);
      return node === undefined || isHeldBack(node) || isWritten(this.#registry.deleteNode(node));
    });
  }

  /** @returns false if another writer was first */
  async #tryReserve(claim: Claim, cluster: JoinedCluster): Promise<boolean> {
    const inFlight = await this.#otherJoins(claim); // I2: first
    const { joins } = inFlight;
    const existing = await this.#registry.get(claim.name);
    const isMember = cluster.servers.some(({ name }) => name === claim.name);
    const isSameHost = existing?.secretHash === claim.secretHash;
    const node = await this.#registry.node(claim.name);
    const isPresent = this.isJoining(existing ?? {}) || (node !== undefined && !awaitsHost(node, existing));
    if (isMember || isPresent || joins.some(({ name }) => name === claim.name)) {
      if (isSameHost && existing.role === claim.role && existing.address === claim.address) return true;
      throw nameInUse(claim.name, isMember);
    }
    if (isSameHost && existing.joiningSinceMs === undefined && existing.tokenId === claim.tokenId) {
      const remedy = `create a new token with \`triarch token create --role ${claim.role}\``;
      throw new HttpFailure(401, `${claim.name} was removed after it had joined with this token`, remedy);
    }
    if (!(await this.#enterJoins(claim, inFlight, cluster))) return false;
    const history = isSameHost ? { replaced: existing.replaced, certified: existing.certified } : replacing(existing);
    const record = { ...claim, ...history, adoptsNode: node && (true as const), joiningSinceMs: this.#nowMs() };
    return isWritten(this.#registry.put({ ...record, resourceVersion: existing?.resourceVersion }));
  }

  async #otherJoins({ secretHash }: Claim): Promise<JoinsInFlight> {
    const { joins: stored, resourceVersion } = await this.#registry.joins();
    const joins = stored.filter(
      (join) => join.secretHash !== secretHash && this.isJoining({ joiningSinceMs: join.sinceMs }),
    );
    if (joins.length >= joinsInFlightMax) throw new HttpFailure(503, "too many hosts are joining");
    return { joins, resourceVersion };
  }

  /** @returns false if another writer was first */
  async #enterJoins(
    claim: Claim,
    { joins, resourceVersion }: JoinsInFlight,
    { settings, servers }: JoinedCluster,
  ): Promise<boolean> {
    const neighbours = await this.#neighbours(claim);
    const others = [...(await this.serverIdentities(servers)), ...joins, ...(await this.#present(neighbours))];
    requireFreeIdentity(claim, settings, others);

    const join: JoinInFlight = { ...claim, sinceMs: this.#nowMs() };
    if (!(await isWritten(this.#registry.putJoins({ joins: [...joins, join], resourceVersion })))) return false; // I1
    // A join that has lost its address to this one must not register later.
    for (const other of neighbours.filter(({ address, name }) => address === claim.address && name !== claim.name)) {
      if (other.joiningSinceMs !== undefined && !(await isWritten(this.#registry.put(revokedRecord(other)))))
        return false;
    }
    return true;
  }

  #leaveJoins(claim: Claim): Promise<void> {
    return this.#untilWritten(async () => {
      const { joins, resourceVersion } = await this.#registry.joins();
      const others = joins.filter(({ secretHash }) => secretHash !== claim.secretHash);
      return others.length === joins.length || isWritten(this.#registry.putJoins({ joins: others, resourceVersion })); // I2
    });
  }

  /** The records that could collide with the claim, apart from those of the voting servers. */
  async #neighbours({ role, address, apiNames = [] }: Claim): Promise<readonly Versioned<HostRecord>[]> {
    const recorded = await this.#registry.list(address);
    const holders = recorded.filter(({ leftAddressAtMs }) => !this.#isRecent(leftAddressAtMs, reservationMs)); // I4
    return [...holders, ...(await (role === "server" ? this.#agentsUnder(apiNames) : this.#registry.joiningServers()))];
  }

  /** A time far in the future counts as long ago. */
  #isRecent(atMs: number | undefined, ageMsMax: number): boolean {
    return atMs !== undefined && Math.abs(this.#nowMs() - atMs) < ageMsMax;
  }

  async #agentsUnder(apiNames: readonly string[]): Promise<readonly Versioned<HostRecord>[]> {
    const records = apiNames.length === 0 ? [] : await this.#registry.list();
    return records.filter((record) => record.role === "agent" && overlapWith(record, apiNames) !== undefined);
  }

  async #present(records: readonly HostRecord[]): Promise<readonly HostRecord[]> {
    const present: HostRecord[] = [];
    for (const record of records) if (await this.#isPresent(record)) present.push(record);
    return present;
  }

  async #isPresent(record: HostRecord): Promise<boolean> {
    return this.isJoining(record) || (await this.ownNode(record)) !== undefined;
  }

  async #untilWritten(attempt: () => Promise<boolean>): Promise<void> {
    for (let count = 0; count < attemptsMax; count++) if (await attempt()) return;
    throw new HttpFailure(503, "too many hosts are joining");
  }
}

/** A move leaves such a Node, and so does a join that took one over and was given up. */
function awaitsHost({ status }: Node, record: HostRecord | undefined): boolean {
  if (record !== undefined && record.adoptsNode !== true) return false;
  return !status?.nodeInfo?.kubeletVersion || record?.nodeUid === "";
}

function replacing(existing: HostRecord | undefined): Pick<HostRecord, "replaced"> {
  return existing === undefined ? {} : { replaced: true };
}

/** @returns false if the write lost to another one */
async function isWritten(write: Promise<void>): Promise<boolean> {
  try {
    await write;
    return true;
  } catch (error) {
    if (error instanceof HttpFailure && error.statusCode === 409) return false;
    throw error;
  }
}

function isHeldBack({ spec }: Node): boolean {
  const isAutomatic = (key: string): boolean => key.startsWith("node.kubernetes.io/") || key === cloudTaintKey;
  return spec?.unschedulable === true || (spec?.taints ?? []).some(({ key = "" }) => !isAutomatic(key));
}

function removalOf(name: string, isMember: boolean): string {
  return isMember ? `triarch member remove ${name}` : `kubectl delete node ${name}`;
}

/** With this code, an agent keeps running and repeats its request. */
function awaitingOwner({ message, owner: { name, role } }: AddressTaken): HttpFailure {
  const removal = removalOf(name, role === "server");
  const remedy = `start ${name}, so that it reports its new address, or run \`${removal}\` if it is gone`;
  return new HttpFailure(409, message, remedy, "unavailable");
}

function nameInUse(name: string, isMember: boolean): HttpFailure {
  const remedy = `choose another --name, or run \`${removalOf(name, isMember)}\` if that host is gone`;
  return new HttpFailure(409, `the name ${name} is already in use`, remedy);
}
