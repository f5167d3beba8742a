// The loss of the machine that holds a database's volumes, which returns after its standby has taken over.
import { messageOf } from "@triarch/base";
import type { Chosen } from "../choices.ts";
import { lastLines } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { demand } from "../violation.ts";
import { firstClaimOf, storageOf } from "../workload/databases.ts";
import type { Undo } from "../world.ts";
import { awaitStage, databaseNumbers, expectElsewhere, strike, targetOf, type Target } from "./database-target.ts";
import { accident, type Context } from "./step-kind.ts";

/** The folder that a standby has during each stage of an update. */
const stageFolders = { receiving: "incoming", applying: "pending" } as const;
/** Longer than the longest lag and a database's rest together. */
const updateSeconds = 120;
/** By then the stage has changed some files, and not all. */
const intoStageSeconds = 0.12;
const rebootSeconds = 5;
const promotionSeconds = 150;
const pollSeconds = 5;

const mannerChoices = {
  during: ["none", "receiving", "applying", "applying"],
  also: ["none", "power-cut", "kill"],
  scope: ["claim", "node"],
  interrupt: [0, 0, 0, 1, 2],
} as const;

export const promotions = {
  /** By the guide. The holder loses its power `during` a stage of an update, and the standby may suffer `also`. */
  promote: accident({
    choices: { database: databaseNumbers, ...mannerChoices },
    uses: ["machines", "members"],
    weight: 4,
    async run({ database, ...manner }, context) {
      const target = await targetOf(context.site, database);
      if (target === undefined) return;
      const powerOn = await loseAndPromote(context, target, manner);
      await powerOn();
    },
  }),

  /** Nobody acts. The loss lasts until a database that allows it has been promoted. */
  "lose-holder": accident({
    choices: { database: databaseNumbers, by: ["partition", "power-cut"] },
    uses: ["machines"],
    weight: 3,
    async run({ database, by }, context) {
      const { site } = context;
      const target = await targetOf(site, database);
      if (target === undefined) return;
      const undo = await strike(context, [target.holder], by);
      const isAutomatic = site.databases.get(target.name)?.promote !== "never" && site.nodeFailover === "10s";
      await (isAutomatic ? awaitPromotion(context, target) : site.time.sleep(promotionSeconds / 2));
      await undo();
    },
  }),
};

/** @returns the function that turns the lost machine on */
export async function loseAndPromote(
  context: Context,
  target: Target,
  { during, also, scope, interrupt }: Chosen<typeof mannerChoices>,
): Promise<Undo> {
  const { site } = context;
  const { name, holder, standby, volume } = target;
  if (during !== "none") {
    await awaitStage(site, updateSeconds, async () => storageOf(standby).workOf(volume).includes(stageFolders[during]));
    await site.time.sleep(intoStageSeconds);
  }
  const [powerOn, reboot] = await Promise.all([
    strike(context, [holder], "power-cut"),
    also === "none" ? undefined : strike(context, [standby], also),
  ]);
  await site.time.sleep(rebootSeconds);
  await reboot?.();
  const args = ["volume", "promote", scope === "claim" ? firstClaimOf(site, name) : `--from=${holder.name}`, "--yes"];
  let seconds = interrupt || undefined;
  await awaitPromotion(context, target, async () => {
    await site.server.triarch("host", "confirm-off", holder.name);
    if (await promote(site, args, seconds)) seconds = undefined;
  });
  return powerOn;
}

/** Another step may cost the quorum, the proof or the standby. Without one, the whole copy that it had must take over. */
async function awaitPromotion({ site, others }: Context, target: Target, act?: () => Promise<void>): Promise<void> {
  const attempt = (): Promise<void> =>
    expectElsewhere(site, target).catch(async () => {
      await act?.();
      await site.time.until(pollSeconds, () => expectElsewhere(site, target));
    });
  await site.time.until(promotionSeconds, attempt, pollSeconds).catch((error: unknown) => {
    const detail = `the standby of ${target.name} has not taken over: ${messageOf(error)}`;
    demand(others.length > 0, "data", detail);
    site.say(detail);
  });
}

/** Runs the command, and notes the age that it states for each standby. @returns false if it was too early */
async function promote(site: Site, args: readonly string[], seconds: number | undefined): Promise<boolean> {
  const [{ server }, { clock }] = [site, site.world];
  const [atMs, offsetMs] = [clock.monotonicMs(), clock.nowMs() - clock.monotonicMs()];
  site.say(`${server.name}$ ${seconds === undefined ? "" : `timeout -s KILL ${seconds} `}triarch ${args.join(" ")}`);
  const { output } = await server.attempt(args, seconds);
  site.say(lastLines(output));
  const statements = [...output.matchAll(/\/(database\d+)-[^:\n]*: the standby on \S+ is of (\S+),/g)];
  for (const [, database = "", time = ""] of statements)
    site.model.statements.push({ database, atMs, ofMs: Date.parse(time) - offsetMs });
  return statements.length > 0 || !output.includes("cannot be promoted");
}
