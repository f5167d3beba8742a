// Has each component's own program check its extra flags, so that no list of flags exists beside its parser.
import { differingSettings, programsWithExtraFlags, setting, type Settings } from "@triarch/plans";
import { tryCommand } from "@triarch/machine";
import { OperationError, usageError } from "@triarch/reporting";
import type { WithPlatform } from "@triarch/platform";
import { programCommand } from "@triarch/supervisor";
import { extraArguments, flagArguments } from "./component-flags.ts";

interface FlagCheck extends WithPlatform {
  /** Lists that are the same here are not checked again, so they never block a start or another change. */
  readonly previous?: Settings | undefined;
  /** Absent if the components run elsewhere. Only those of this machine read the files that their flags name. */
  readonly machine?: { readonly hasWorker: boolean };
}

const usageExitCode = 2;

/** @throws OperationError "usage" with the component's message; "unavailable" if its program failed to run */
export async function requireValidFlags(
  settings: Settings,
  { previous = {}, machine, platform }: FlagCheck,
): Promise<void> {
  const changed = differingSettings(previous, settings);
  const relatedFlags = {
    kubelet: { runtime: settings.runtime, port: settings["kubelet-port"] },
    scheduler: {},
    "controller-manager": {
      "cluster-cidr": setting(settings, "cluster-cidr"),
      "node-cidr-mask-size-ipv4": settings["node-cidr-mask-size"],
    },
  };
  for (const program of programsWithExtraFlags) {
    const extra = extraArguments(settings, program);
    if (extra.length === 0 || !changed.includes(`${program}-arg`)) continue;
    const runsHere = machine !== undefined && (program !== "kubelet" || machine.hasWorker);
    const flags = flagArguments({ "check-flags": runsHere ? "files" : "values", ...relatedFlags[program] });
    const [file, ...first] = programCommand(program);
    const { exitCode, stderr } = await tryCommand(file, [...first, ...flags, ...extra], { platform });
    if (exitCode === 0) continue;
    const cause = stderr
      .trim()
      .replace(/^error: /, "")
      .replaceAll("\n", " ")
      .slice(0, 2_000);
    if (exitCode === usageExitCode) throw usageError(`${program}-arg: ${cause}`, "these flags were not applied");
    throw new OperationError("unavailable", `cannot check ${program}-arg: ${cause}`, { remedy: "try again" });
  }
}
