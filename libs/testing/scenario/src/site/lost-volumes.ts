// What the operator does when `status` says that a claim lacks its data.
import { checkLostVolumes } from "../checks/volumes.ts";
import { fillVolume } from "../workload/shop.ts";
import type { Host } from "./host.ts";
import type { Site } from "./site.ts";
import { commandsIn, type Problem } from "./status.ts";

/** Runs the printed command, but only for data that is really lost. Any other such problem has to end by itself. */
export async function giveUpVolume(
  site: Site,
  { remedy = "" }: Problem,
  operate = (host: Host, ...args: string[]) => host.triarch(...args),
): Promise<void> {
  const command = commandsIn(remedy).find((words) => words.includes("accept-empty")) ?? [];
  const claim = command.find((word) => word.startsWith("shop/"))?.slice("shop/".length) ?? "";
  const loss = site.model.lostVolumes.get(claim);
  if (loss === undefined) return;
  await checkLostVolumes(site);
  site.model.lostVolumes.set(claim, { ...loss, isAccepted: true });
  await operate(site.server, ...command);
  await refill(site, claim);
}

/** The application writes its data again. */
export async function refill(site: Site, claim: string): Promise<void> {
  await fillVolume(site, claim);
  site.model.lostVolumes.delete(claim);
}
