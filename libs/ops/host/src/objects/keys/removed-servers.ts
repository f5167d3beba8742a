// Revokes the certificates of a server whose member has been removed, however it was removed.
import { storeOwner } from "@triarch/host-plan";
import { addToLedger, readLedger } from "@triarch/pki";
import type { LeaderPass, LeaderTask } from "../leader-task.ts";

export class RemovedServersTask implements LeaderTask {
  readonly name = "removedServers";
  #suspected: readonly string[] = [];

  /** It acts in the second pass: only that one has read the members after the entry, which may be a new learner's. */
  async sync(pass: LeaderPass): Promise<boolean> {
    const { paths } = pass.topology;
    const { storeId, members } = pass.quorum;
    const present = members.map(({ id }) => storeOwner({ storeId, id }));
    const ofThisStore = storeOwner({ storeId, id: "" });
    const orphaned = (await readLedger(paths.pki, Date.now())).filter(
      ({ server, isRemoved }) =>
        isRemoved !== true && server?.member.startsWith(ofThisStore) === true && !present.includes(server.member),
    );
    const confirmed = orphaned.filter(({ id }) => this.#suspected.includes(id));
    this.#suspected = orphaned.map(({ id }) => id);
    if (confirmed.length === 0) return orphaned.length > 0;
    await addToLedger(
      paths.pki,
      confirmed.map((entry) => ({ ...entry, revokedAtMs: Date.now(), isRemoved: true })),
    );
    pass.say(
      `revoked the certificates of the removed member of ${[...new Set(confirmed.map(({ server }) => server?.name))].join(", ")}`,
    );
    return true;
  }
}
