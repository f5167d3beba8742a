// A restore takes the store back to before a handover, which the files do not follow.
import { awaitClaim } from "../site/backups.ts";
import { converge } from "../site/operator.ts";
import type { Site } from "../site/site.ts";
import type { Claim } from "../site/status.ts";
import { hostRunning } from "../workload/databases.ts";
import type { Undo } from "../world.ts";
import { databaseNumbers, strike, targetOf, type Target } from "./database-target.ts";
import { takeCheckpoint } from "./identity.ts";
import { loseAndPromote } from "./promotions.ts";
import { restoreInPlace } from "./restores.ts";
import { accident, type Context } from "./step-kind.ts";
import { volumeMoves } from "./volume-moves.ts";

/** For the database to write on its new node. */
const writingSeconds = 10;
/** Long enough for the restored cluster to take a node for lost. */
const absenceSeconds = 75;

export const restoredHandovers = {
  /**
   * The `former` or the `new` holder may be away until well after the restore. One that was lost has never returned.
   * With its `store` lost, the server restores an earlier copy of the backups.
   */
  "restore-after-handover": accident({
    choices: {
      database: databaseNumbers,
      change: ["move", "move-far", "promote", "promote"],
      away: ["none", "new", "former"],
      store: ["kept", "lost"],
    },
    uses: ["everything"],
    weight: 2,
    async run({ database, change, away, store }, context) {
      const { site } = context;
      const target = await targetOf(site, database);
      if (target === undefined) return;
      const checkpoint = await takeCheckpoint(context);
      const offSite = store === "lost" ? await copyBackups(site) : undefined;
      await using returns = new AsyncDisposableStack();
      const powerOn = await handOver(context, { ...target, database }, change);
      await site.time.sleep(writingSeconds);
      const staysOff = powerOn !== undefined && away === "former";
      if (staysOff) returns.defer(powerOn);
      else await Promise.resolve(powerOn?.()).then(() => converge(site));
      const absent = { none: undefined, new: await hostRunning(site, target.name), former: target.holder }[away];
      const claim = offSite ?? (await awaitClaim(site));
      if (absent !== undefined && !staysOff) returns.defer(await strike(context, [absent], "partition"));
      const { server } = site;
      if (store === "lost") await server.kill().then(() => server.machine.remove("data/store"));
      await restoreInPlace(context, server, claim, checkpoint);
      if (absent !== undefined) await site.time.sleep(absenceSeconds);
    },
  }),
};

/** The copy ends before the handover, so nothing that the restore reads knows of that. */
async function copyBackups(site: Site): Promise<Claim> {
  const [claim, { agent }, location] = [await awaitClaim(site), site, site.newName("off-site")];
  await site.named(claim.server).machine.copyTo(claim.location, agent.machine, location);
  return { ...claim, server: agent.name, location };
}

/** @returns for a promotion, the function that turns the lost machine on */
async function handOver(
  context: Context,
  { database, ...target }: Target & { readonly database: number },
  change: "move" | "move-far" | "promote",
): Promise<Undo | undefined> {
  if (change === "promote")
    return loseAndPromote(context, target, { during: "none", also: "none", scope: "claim", interrupt: 0 });
  await volumeMoves.move.run({ database, to: change === "move" ? "standby" : "other" }, context);
  return undefined;
}
