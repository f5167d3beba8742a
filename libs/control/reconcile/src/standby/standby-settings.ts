// What a volume's claim, its class and the cluster's setting request of its standby.
import { parseStandbyLagMs, storageClassOf, volumeStandby, type PersistentVolume } from "@triarch/apimachinery";
import type { Holding } from "@triarch/apimachinery";
import { claimKeyOf } from "../volume-fit.ts";
import type { PlannedEvent } from "../workload.ts";
import type { HoldingFacts } from "./holding-facts.ts";

export type StandbySettings = Pick<Holding, "lagMs" | "isOptedOut" | "promoteWithinMs">;
type Facts = Pick<HoldingFacts, "claimOf" | "classOf" | "lagMs">;

const { lagAnnotation, promotionAnnotation } = volumeStandby;
const shownLengthMax = 40;

/** A typing error neither ends a standby nor permits a promotion. */
export function standbySettingsOf(facts: Facts, volume: PersistentVolume): StandbySettings {
  const valueOf = (key: string) => parseStandbyLagMs(givenFor(facts, volume, key) ?? "");
  const [lag = facts.lagMs, within] = [valueOf(lagAnnotation), valueOf(promotionAnnotation)];
  if (lag === "never") return { lagMs: undefined, isOptedOut: true, promoteWithinMs: undefined };
  const promoteWithinMs = lag === undefined || within === "never" ? undefined : within;
  return { lagMs: lag, isOptedOut: undefined, promoteWithinMs };
}

/** For the annotations that have no effect. */
export function standbySettingWarnings(facts: Facts, volume: PersistentVolume): readonly PlannedEvent[] {
  const messages = [lagAnnotation, promotionAnnotation].flatMap((key) => {
    const given = givenFor(facts, volume, key);
    const value = given === undefined ? "never" : parseStandbyLagMs(given);
    const start = `The annotation ${key} of the claim or its class is ${JSON.stringify(given?.slice(0, shownLengthMax))}`;
    if (value === undefined) return `${start}, and is ignored; set it to a duration of at least 15s, or to never`;
    const isInVain = key === promotionAnnotation && value !== "never" && !standbySettingsOf(facts, volume).lagMs;
    return isInVain ? `${start}, but the volume has no standby; set ${lagAnnotation} to 60s` : [];
  });
  return messages.map((message) => ({ type: "Warning", reason: "InvalidStandby", message }));
}

function givenFor({ claimOf, classOf }: Facts, volume: PersistentVolume, key: string): string | undefined {
  const own = claimOf(claimKeyOf(volume))?.metadata?.annotations?.[key];
  return own ?? classOf(storageClassOf(volume))?.metadata?.annotations?.[key];
}
