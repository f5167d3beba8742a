// The store's member list is the record of which servers belong. However a member was removed, this task revokes its
// certificates and its host record, and deletes its Node.
import { revokedRecord } from "@triarch/auth";
import { addressOf, storeOwner } from "@triarch/plans";
import type { LedgerEntry } from "@triarch/pki";
import type { LeaderPass, LeaderTask } from "../leader-task.ts";

/** A server that replaces its own member, after a lost store or as a standby, reports again within this time. */
const returnMsMax = 10_000;

export class RemovedServersTask implements LeaderTask {
  readonly name = "removedServers";
  #suspected: readonly string[] = [];
  /** For each removed server, since when it has been silent; Infinity once its host record is dealt with. */
  #silentSinceMs = new Map<string, number>();

  async sync(pass: LeaderPass): Promise<boolean> {
    const { storeId, members } = pass.quorum;
    const present = members.map(({ id }) => storeOwner({ storeId, id }));
    const ofThisStore = storeOwner({ storeId, id: "" });
    const orphaned = (await pass.keys.readLedger()).filter(
      ({ server }) => server?.member.startsWith(ofThisStore) === true && !present.includes(server.member),
    );
    const valid = orphaned.filter(({ isRemoved }) => isRemoved !== true);
    await this.#revokeCertificates(pass, valid);
    await this.#removeHosts(pass, orphaned);
    return valid.length > 0;
  }

  /** It acts in the second pass: only that one has read the members after the entry, which may be a new learner's. */
  async #revokeCertificates(pass: LeaderPass, entries: readonly LedgerEntry[]): Promise<void> {
    const confirmed = entries.filter(({ id }) => this.#suspected.includes(id));
    this.#suspected = entries.map(({ id }) => id);
    if (confirmed.length === 0) return;
    await pass.keys.addToLedger(
      confirmed.map((entry) => ({ ...entry, revokedAtMs: pass.clock.nowMs(), isRemoved: true })),
    );
    pass.logger.info(
      { audit: true, members: namesIn(confirmed) },
      `revoked the certificates of the removed member of ${namesIn(confirmed).join(", ")}`,
    );
  }

  async #removeHosts(pass: LeaderPass, entries: readonly LedgerEntry[]): Promise<void> {
    const returning = pass.reports.filter(({ state }) => state.kind === "starting");
    const known = [...pass.quorum.members, ...returning].map(({ name }) => name);
    const gone = namesIn(entries).filter((name) => !known.includes(name));
    this.#silentSinceMs = new Map(
      gone.map((name) => [name, this.#silentSinceMs.get(name) ?? pass.clock.monotonicMs()]),
    );
    for (const [name, sinceMs] of this.#silentSinceMs) {
      if (pass.clock.monotonicMs() - sinceMs > returnMsMax && (await removeHost(pass, name)))
        this.#silentSinceMs.set(name, Infinity);
    }
  }
}

/** @returns false while a server of that name is joining */
async function removeHost({ registry, quorum, logger }: LeaderPass, name: string): Promise<boolean> {
  const [node, record] = [await registry.node(name), await registry.get(name)];
  if (record === undefined) return true;
  if (record.role === "server") {
    const isLearner = quorum.members.some(
      (member) => member.name === "" && addressOf(member.peerUrl) === record.address,
    );
    if (isLearner || record.joiningSinceMs !== undefined) return false;
    await registry.put(revokedRecord(record));
    logger.info({ audit: true, member: name }, `revoked the host record of ${name}, whose member was removed`);
  } else if (record.nodeUid !== "") {
    return true; // An agent has taken the name.
  }
  if (node !== undefined) await registry.deleteNode(node);
  return true;
}

function namesIn(entries: readonly LedgerEntry[]): readonly string[] {
  return [...new Set(entries.flatMap(({ server }) => server?.name ?? []))];
}
