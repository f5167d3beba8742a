// Planned moves of a database's volumes. None may lose a write, whatever interrupts it.
import { messageOf } from "@triarch/base";
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { expect } from "../violation.ts";
import { firstClaimOf, hostRunning } from "../workload/databases.ts";
import { writersOn } from "../workload/volume-writers.ts";
import { awaitStage, databaseNumbers, expectElsewhere, strike, targetOf, type Target } from "./database-target.ts";
import { cordon, evictPods } from "./node-commands.ts";
import { accident, command } from "./step-kind.ts";

const destinations = ["standby", "other"] as const;
/** From the end of the command, or of the drain, until the pod runs. */
const startSeconds = 60;
const drainSeconds = 120;

export const volumeMoves = {
  move: command({
    choices: { database: databaseNumbers, to: destinations },
    weight: 4,
    async run({ database, to }, { site, operate, others, commandRunsMax }) {
      const target = await targetOf(site, database);
      if (target === undefined) return;
      const { args } = requestMove(site, target, to, commandRunsMax);
      const { node } = JSON.parse(await operate(site.server, ...args)) as { node: string };
      if (others.length > 0) return;
      await site.time.within(startSeconds, "status is true", async () =>
        expect((await hostRunning(site, target.name))?.name === node, `${target.name} does not run on ${node}`),
      );
    },
  }),

  /** An accident `delay` seconds after a move has stopped the pod, and so around the final copy and the arrival. */
  "cut-move": accident({
    choices: {
      database: databaseNumbers,
      to: destinations,
      side: ["source", "target", "both", "leader"],
      by: ["power-cut", "power-cut", "kill", "partition"],
      delay: [0, 0.3, 0.6, 1, 1.4, 1.8, 2.4],
      seconds: [5, 15, 60],
    },
    uses: ["machines"],
    weight: 4,
    async run({ database, to, side, by, delay, seconds }, context) {
      const { site, roles } = context;
      const target = await targetOf(site, database);
      if (target === undefined) return;
      const { args, destination } = requestMove(site, target, to, 1);
      const moving = site.server.triarch(...args).catch((error: unknown) => site.say(messageOf(error)));
      const { name, holder } = target;
      if (await awaitStage(site, startSeconds, async () => !(await writersOn(site, [holder])).includes(name))) {
        await site.time.sleep(delay);
        const victims = {
          source: [holder],
          target: [destination],
          both: [holder, destination],
          leader: [roles.leader],
        };
        const undo = await strike(context, victims[side], by);
        await site.time.sleep(seconds);
        await undo();
      }
      await moving;
    },
  }),

  /** As kured does: the machine loses its power as soon as its evicted pods are gone. */
  "drain-and-reboot": command({
    choices: { database: databaseNumbers, seconds: [5, 45] },
    uses: ["machines", "objects"],
    weight: 2,
    async run({ database, seconds }, context) {
      const { site, others } = context;
      const { holder } = (await targetOf(site, database)) ?? {};
      if (holder === undefined) return;
      const names = await writersOn(site, [holder]);
      using _drained = holder.exempt("drained");
      await using undos = new AsyncDisposableStack();
      undos.defer(() => cordon(site, holder.name, false));
      await cordon(site, holder.name, true);
      const expectGone = await evictPods(site, holder.name);
      await site.time.until(drainSeconds, expectGone, 0.5);
      undos.defer(await strike(context, [holder], "power-cut"));
      await site.time.sleep(seconds);
      for (const name of others.length === 0 ? names : [])
        await site.time.within(startSeconds, "data", () => expectElsewhere(site, { name, holder }));
    },
  }),
};

/** Notes that the operator has ordered the pod's restart, once for each run of the command. */
function requestMove(
  site: Site,
  { name, holder, standby }: Target,
  to: (typeof destinations)[number],
  runCount: number,
): { readonly args: readonly string[]; readonly destination: Host } {
  const isThird = (host: Host): boolean =>
    host !== holder && host !== standby && (host.role === "agent" || site.topology.workers);
  const named = to === "other" ? [...site.hosts].findLast(isThird) : undefined;
  for (let run = 0; run < runCount; run++)
    site.model.orderedStops.push({ workload: name, atMs: site.world.clock.monotonicMs() });
  const flags = named === undefined ? [] : [`--node=${named.name}`];
  return { args: ["volume", "move", firstClaimOf(site, name), ...flags, "-o", "json"], destination: named ?? standby };
}
