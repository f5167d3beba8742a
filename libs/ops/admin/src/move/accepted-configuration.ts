// Has the product's own parsers decide which translated settings stay. What they reject has no equivalent.
import { mergeSettings, parseSettings, requireValidFlags, SettingError, type Culprit } from "@triarch/host-files";
import {
  flagsByName,
  isExtraFlagSetting,
  isFileSetting,
  programsWithExtraFlags,
  settingNames,
  type Settings,
  settingTable,
} from "@triarch/plans";
import { noEquivalent, note, type Outcome, type SettingOutcome, settingsOf } from "@triarch/migration";
import { hasFailed } from "@triarch/reporting";
import type { WithPlatform } from "@triarch/platform";
import type { Translation } from "@triarch/recovery";

interface KeyRemark {
  /** In the old configuration. */
  readonly key: string;
  readonly reason: string;
}

export interface Configuration {
  readonly distribution: "k3s" | "kubeadm" | null;
  readonly sources: readonly string[];
  /** The content of a file for `--config`. */
  readonly settings: Settings;
  /** The settings among them that cannot change after the restore, so that it has to be given the same values. */
  readonly fixed: readonly string[];
  readonly noEquivalent: readonly KeyRemark[];
  /** The keys whose purpose is served in another way, and what the settings need on the new server. */
  readonly notes: readonly KeyRemark[];
}

/** The new server may be another machine. The restore gives it its name and address, which a file would override. */
const machineSettings: readonly string[] = ["name", "advertise-address", "bind-address", "provider-id"];

/** @throws OperationError "usage" with the cause */
type Validate = (settings: Settings) => unknown;

export async function acceptedConfiguration(
  { distribution, sources, outcomes: given }: Translation,
  { platform }: WithPlatform,
): Promise<Configuration> {
  let outcomes = await withoutRejected(given.map(parsed).map(withoutMachine), (settings) =>
    mergeSettings(undefined, settings),
  );
  for (const program of programsWithExtraFlags) {
    const others = programsWithExtraFlags
      .filter((other) => other !== program)
      .map((other) => [`${other}-arg`, []] as const);
    const validate: Validate = (settings) =>
      requireValidFlags({ ...settings, ...Object.fromEntries(others) }, { platform });
    outcomes = await withoutRejected(outcomes, validate, `${program}-arg`);
  }
  const settings = settingsOf(outcomes);
  const remarks = (kind: "note" | "noEquivalent"): KeyRemark[] => {
    const all = [...outcomes, ...outcomes.flatMap(pathNotes)].flatMap((outcome) =>
      outcome.kind === kind ? { key: outcome.key, reason: outcome.reason } : [],
    );
    return [...new Map(all.map((remark) => [`${remark.key} ${remark.reason}`, remark])).values()];
  };
  return {
    distribution: distribution ?? null,
    sources,
    settings,
    fixed: settingNames.filter((name) => settingTable[name].fixed && name in settings),
    noEquivalent: remarks("noEquivalent"),
    notes: remarks("note"),
  };
}

/** Checks one value by itself, and leaves it as it was written. */
function parsed(outcome: Outcome): Outcome {
  if (outcome.kind !== "setting") return outcome;
  try {
    parseSettings({ [outcome.name]: outcome.value }, { names: settingNames, prefix: "", folder: "/" });
    return outcome;
  } catch (error) {
    if (!hasFailed(error, "usage")) throw error;
    return noEquivalent(outcome.key, error.message);
  }
}

function withoutMachine(outcome: Outcome): Outcome {
  if (outcome.kind !== "setting" || outcome.value === "" || !machineSettings.includes(outcome.name)) return outcome;
  return note(
    outcome.key,
    `it describes one machine, so pass that host \`--${outcome.name} ${outcome.value}\` if it still applies`,
  );
}

/**
 * Each round takes out the value that the error names, so there are at most as many rounds as values.
 * @param only the setting whose values can be at fault
 */
async function withoutRejected(
  given: readonly Outcome[],
  validate: Validate,
  only?: string,
): Promise<readonly Outcome[]> {
  let outcomes = given;
  for (;;) {
    try {
      await validate(settingsOf(outcomes));
      return outcomes;
    } catch (error) {
      if (!hasFailed(error, "usage")) throw error;
      const candidates = outcomes
        .filter((outcome) => outcome.kind === "setting")
        .filter(({ name, value }) => value !== "" && (only === undefined ? !isExtraFlagSetting(name) : name === only));
      const isTyped = error instanceof SettingError;
      const culprit = isTyped ? settingAtFault(candidates, error.culprit) : flagAtFault(candidates, error.message);
      if (culprit === undefined) throw error;
      const reason = withoutValue(error.message, culprit);
      outcomes = outcomes.map((outcome) => (outcome === culprit ? noEquivalent(culprit.key, reason) : outcome));
    }
  }
}

function settingAtFault(candidates: readonly SettingOutcome[], { names, item }: Culprit): SettingOutcome | undefined {
  const named = names.map((name) => candidates.filter((candidate) => candidate.name === name));
  const first = named.find((found) => found.length > 0) ?? [];
  return first.findLast(({ value }) => value === item) ?? first.at(-1) ?? candidates.at(-1);
}

/** A component checks its flags in a process of its own, whose parser gives only a message. */
function flagAtFault(candidates: readonly SettingOutcome[], message: string): SettingOutcome | undefined {
  const words = message.match(/[A-Za-z][\w-]*/g)?.map((word) => word.toLowerCase()) ?? [];
  const flagOf = ({ value }: SettingOutcome): string => ([...flagsByName([value]).keys()][0] ?? "").toLowerCase();
  const named = words.map((word) => candidates.findLast((candidate) => flagOf(candidate) === word));
  // A message about a group of flags may name only one that is missing.
  const related = candidates.findLast((candidate) => words.includes(flagOf(candidate).split("-")[0] ?? ""));
  return named.find((found) => found !== undefined) ?? related ?? candidates.at(-1);
}

/** An unknown flag is quoted with its value, which may be a secret. */
function withoutValue(message: string, culprit: SettingOutcome): string {
  return /unknown option/.test(message) ? `${culprit.name} has no such flag` : message;
}

function pathNotes(outcome: Outcome): Outcome[] {
  if (outcome.kind !== "setting" || outcome.value === "") return [];
  const { key, name, value } = outcome;
  const isPath = isFileSetting(name) || settingTable[name].type === "directory";
  const path = isPath ? value : isExtraFlagSetting(name) ? /^config(?:-dir)?=(.+)/.exec(value)?.[1] : undefined;
  return path === undefined ? [] : [note(key, `the new server needs ${path}`)];
}
