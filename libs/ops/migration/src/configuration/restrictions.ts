// Decides which settings a restore must give the moved cluster, so that it denies what the old one denied.
import { admissionChoiceProblem } from "@triarch/apimachinery";
import { isFileSetting, setting, type SettingName, settingList, type Settings } from "@triarch/plans";
import { restrictingSettings } from "./old-behaviour.ts";
import { type Outcome, settingsOf } from "./outcomes.ts";

export interface KeptRestrictions {
  readonly settings: Settings;
  /** The snapshot lacks their values: a file, an address of the new machine, or a provider's other settings. */
  readonly missing: readonly SettingName[];
  /** Flags and admission plugins. */
  readonly unenforceable: readonly string[];
}

export interface OperatorChoices {
  /** A value here replaces the old cluster's. */
  readonly given: Settings;
  /** The names of the restrictions that the operator does without. */
  readonly dropped: readonly string[];
}

/** @param outcomes the translation of the old configuration */
export function keptRestrictions(outcomes: readonly Outcome[], { given, dropped }: OperatorChoices): KeptRestrictions {
  const isUnknownPlugin = (outcome: Outcome): boolean =>
    outcome.kind === "setting" &&
    outcome.name === "enable-admission-plugins" &&
    admissionChoiceProblem({ enable: [outcome.value] }) !== undefined;
  const old = settingsOf(outcomes.filter((outcome) => !isUnknownPlugin(outcome)));
  const isGiven = (name: SettingName): boolean => settingList(given, name).some(Boolean);
  const names = restrictingSettings.filter((name) => restricts(name, old) && !dropped.includes(name));
  const missing = names.filter((name) => !isGiven(name) && needsOperator(name, old));
  const kept = names.filter((name) => !missing.includes(name));
  const unenforceable = outcomes.flatMap((outcome) => {
    if (outcome.kind === "noEquivalent") return outcome.restriction ?? [];
    return outcome.kind === "setting" && isUnknownPlugin(outcome) ? outcome.value : [];
  });
  return {
    settings: Object.fromEntries(kept.map((name) => [name, (isGiven(name) ? given : old)[name]])),
    missing,
    unenforceable: [...new Set(unenforceable)].filter((name) => !dropped.includes(name)),
  };
}

function restricts(name: SettingName, old: Settings): boolean {
  if (name === "pod-routing") return ["wireguard", "none"].includes(setting(old, name));
  if (name === "bind-address") return !["", "0.0.0.0", "::"].includes(setting(old, name));
  return name in old;
}

function needsOperator(name: SettingName, old: Settings): boolean {
  return isFileSetting(name) || name === "bind-address" || (name === "pod-routing" && old[name] === "none");
}
