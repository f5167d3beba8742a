// A moved cluster denies what the old one denied, or it is not restored.
import { mergeSettings, parseSettings } from "@triarch/host-files";
import { settingNames, type Settings } from "@triarch/plans";
import { clusterOutcomes, type Inventory, keptRestrictions, type OperatorChoices } from "@triarch/migration";
import { printable, usageError } from "@triarch/reporting";
import { translationOfCluster } from "./old-configuration.ts";

/** @returns the settings that enforce the old cluster's restrictions. @throws OperationError "usage" if some cannot */
export function requireOldRestrictions(inventory: Inventory, choices: OperatorChoices): Settings {
  const outcomes = clusterOutcomes(inventory, translationOfCluster(inventory)?.outcomes ?? []);
  const { settings, missing, unenforceable } = keptRestrictions(outcomes, choices);
  const override = "or do without each with --drop-restriction NAME; nothing was changed";
  if (unenforceable.length > 0) {
    throw usageError(
      printable(`triarch cannot enforce these restrictions of the old cluster: ${unenforceable.join(", ")}`),
      `replace them there and copy its state again, ${override}`,
    );
  }
  if (missing.length > 0) {
    throw usageError(
      `the old cluster restricts access with ${missing.join(", ")}, and the restore has no value for that`,
      `set each in the file of --config, which \`triarch move check -o config\` begins, ${override}`,
    );
  }
  const parsed = parseSettings(settings, { names: settingNames, prefix: "the old cluster's ", folder: "/" });
  return mergeSettings(undefined, parsed);
}
