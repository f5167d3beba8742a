// A restore takes the store back to before a handover, which the files do not follow.
import { parseChosen } from "../choices.ts";
import { awaitClaim } from "../site/backups.ts";
import { converge } from "../site/operator.ts";
import { awaitStandbys, hostRunning } from "../workload/databases.ts";
import { awaitWriters } from "../workload/volume-writers.ts";
import { databaseNumbers, strike, targetOf } from "./database-target.ts";
import { takeCheckpoint } from "./identity.ts";
import { promotions } from "./promotions.ts";
import { restoreInPlace } from "./restores.ts";
import { accident } from "./step-kind.ts";
import { volumeMoves } from "./volume-moves.ts";

const handovers = { move: volumeMoves.move, promote: promotions.promote };
/** Long enough for the restored cluster to take a node for lost. */
const absenceSeconds = 75;

export const restoredHandovers = {
  /** The `former` or the `new` holder may be cut off until well after the restore. */
  "restore-after-handover": accident({
    choices: { database: databaseNumbers, change: ["move", "move", "promote"], away: ["none", "new", "former"] },
    uses: ["everything"],
    weight: 2,
    async run({ database, change, away }, context) {
      const { site, cloud } = context;
      const target = await targetOf(site, database);
      if (target === undefined) return;
      const checkpoint = await takeCheckpoint(context);
      const handover = handovers[change];
      await handover.run({ ...parseChosen([], handover.choices), database }, context);
      await converge(site);
      await awaitWriters(site, cloud);
      await awaitStandbys(site);
      const absent = { none: undefined, new: await hostRunning(site, target.name), former: target.holder }[away];
      const claim = await awaitClaim(site);
      const undo = await strike(context, absent === undefined ? [] : [absent], "partition");
      await restoreInPlace(context, site.server, claim, checkpoint);
      if (absent !== undefined) await site.time.sleep(absenceSeconds);
      await undo();
    },
  }),
};
