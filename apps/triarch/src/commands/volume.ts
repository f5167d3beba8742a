// `triarch volume`.
import { openCluster, type ClusterTarget } from "@triarch/cluster-api";
import {
  acceptEmptyVolume,
  backUpVolumes,
  listVolumes,
  parseRestoreOptions,
  renderVolumes,
  restoreVolume,
  type BackupOutcome,
  type VolumeRestoreOptions,
  type VolumeRestoreOutcome,
} from "@triarch/admin";
import { OperationError, printable, printableJson, usageError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { announcer, isConfirmed, withSession, type Flags } from "./volume-session.ts";

export async function listCommand(
  platform: Platform,
  selection: string | undefined,
  flags: Flags,
  signal: AbortSignal,
): Promise<number> {
  const listing = await withSession(platform, flags, ({ client }) => listVolumes(client, selection, signal));
  platform.console.log(
    flags.output === "json" ? printableJson(listing) : renderVolumes(listing, platform.clock.nowMs()),
  );
  return Object.values(listing.history?.unknown ?? {}).some((gap) => gap !== undefined) ? 1 : 0;
}

export async function backupCommand(
  platform: Platform,
  claims: readonly string[],
  flags: Flags & { readonly all?: boolean },
  signal: AbortSignal,
): Promise<number> {
  if (claims.length > 0 === (flags.all === true)) throw usageError("pass either claims, as NAMESPACE/NAME, or --all");
  const outcomes: BackupOutcome[] = [];
  await withSession(platform, flags, async (session) => {
    for await (const outcome of backUpVolumes(flags.all === true ? "all" : claims, { ...session, platform, signal })) {
      outcomes.push(outcome);
      const { claim, state, message } = outcome;
      const mark = { saved: "", captured: "", skipped: "skipped: ", failed: "FAILED: " }[state];
      if (flags.output !== "json") platform.console.log(printable(`${claim}: ${mark}${message}`));
    }
  });
  if (flags.output === "json") platform.console.log(printableJson(outcomes));
  else if (outcomes.length === 0) platform.console.log("No claim has a volume.");
  return outcomes.every(({ state }) => state === "saved" || state === "skipped") ? 0 : 1;
}

export async function restoreCommand(
  platform: Platform,
  claim: string,
  flags: Flags & VolumeRestoreOptions & { readonly yes?: boolean },
  signal: AbortSignal,
): Promise<number> {
  const note = (text: string): void => platform.console.error(printable(text));
  const announce = announcer(platform, flags);
  const intent = parseRestoreOptions(platform, claim, flags, note);
  const outcome = await withSession(platform, flags, (session) => {
    const confirm = async (): Promise<void> => {
      if (await isConfirmed(platform, { yes: flags.yes, signal })) return;
      throw new OperationError("notConfirmed", "the restore was not confirmed; nothing was changed", {
        remedy: "pass --yes, or keep the present files by restoring with --to-claim or --to-dir",
      });
    };
    return restoreVolume(intent, { ...session, platform, announce, confirm, signal });
  });
  platform.console.log(
    flags.output === "json" ? printableJson(outcome) : restoredLines(outcome).map(printable).join("\n"),
  );
  return outcome.state === "done" ? 0 : 1;
}

function restoredLines({ claim, path, state, ofMs, directory, undo }: VolumeRestoreOutcome): readonly string[] {
  if (state === "survived")
    return [`Nothing was changed: ${claim} has its directory again. Repeat the command to replace its files.`];
  const what = `${path === undefined ? "the files" : JSON.stringify(path)}${ofMs === undefined ? "" : ` as of ${new Date(ofMs).toISOString()}`}`;
  const restored = `Restored ${what} to ${directory ?? `the claim ${claim}`}.`;
  return undo === undefined ? [restored] : [restored, "To bring back what this has replaced, run:", `  ${undo}`];
}

export async function acceptEmptyCommand(
  platform: Platform,
  claim: string,
  flags: ClusterTarget & { readonly node?: string; readonly timeout: number },
  signal: AbortSignal,
): Promise<number> {
  const cluster = await openCluster(flags, { platform });
  const options = { node: flags.node, timeoutMs: flags.timeout, signal };
  const { node, earlierAt } = await acceptEmptyVolume(cluster, claim, options);
  const text =
    earlierAt === undefined
      ? `Claim ${claim} has a directory on ${node}, and its pods can start.`
      : `Nothing was changed: claim ${claim} got an empty volume at ${earlierAt}, and ${node} still has it.`;
  platform.console.log(printable(text));
  return 0;
}
