// `triarch volume move`, `promote` and `discard`.
import { discardSetAside, moveVolume, promoteVolumes, type HandoverResult } from "@triarch/admin";
import type { Platform } from "@triarch/platform";
import { OperationError, printable, printableJson } from "@triarch/reporting";
import { announcer, isConfirmed, withSession, type Flags, type Session } from "./volume-session.ts";

type StandbyFlags = Flags & { readonly node?: string; readonly yes?: boolean };

export async function moveCommand(
  platform: Platform,
  claim: string,
  flags: StandbyFlags,
  signal: AbortSignal,
): Promise<number> {
  const result = await withSession(platform, flags, (session) =>
    moveVolume(claim, flags.node, contextOf(platform, session, flags, signal)),
  );
  const { claims, from, node, state, message } = result;
  const where = from === node ? `into the pool of ${node}` : `to ${node}`;
  const text =
    state === "unchanged"
      ? `Nothing was changed: ${message}.`
      : `Moved ${claims.join(" and ")} ${where}, with every write.`;
  platform.console.log(flags.output === "json" ? printableJson(result) : printable(text));
  return 0;
}

export async function promoteCommand(
  platform: Platform,
  claim: string | undefined,
  flags: StandbyFlags & { readonly from?: string },
  signal: AbortSignal,
): Promise<number> {
  const results = await withSession(platform, flags, (session) =>
    promoteVolumes({ claim, from: flags.from, node: flags.node }, contextOf(platform, session, flags, signal)),
  );
  platform.console.log(
    flags.output === "json" ? printableJson(results) : results.map(promotedLine).map(printable).join("\n"),
  );
  return results.every(({ state }) => state === "done") ? 0 : 1;
}

export async function discardCommand(
  platform: Platform,
  claim: string,
  flags: StandbyFlags,
  signal: AbortSignal,
): Promise<number> {
  const deleted = await withSession(platform, flags, (session) =>
    discardSetAside(claim, flags.node, contextOf(platform, session, flags, signal)),
  );
  const nodes = [...new Set(deleted.map(({ node }) => node))].join(", ");
  platform.console.log(
    flags.output === "json" ? printableJson(deleted) : printable(`Deleted the set-aside files on ${nodes}.`),
  );
  return 0;
}

function promotedLine({ claims, node, state, message, ofMs = 0 }: HandoverResult): string {
  const names = claims.join(" and ");
  if (state !== "done") return `FAILED: ${names}: ${message}`;
  return `Promoted ${names} on ${node}, with the files of ${new Date(ofMs).toISOString()}.`;
}

function contextOf(platform: Platform, session: Session, flags: StandbyFlags, signal: AbortSignal) {
  const confirm = async (): Promise<void> => {
    if (await isConfirmed(platform, { yes: flags.yes, signal })) return;
    throw new OperationError("notConfirmed", "the command was not confirmed; nothing was changed", {
      remedy: "pass --yes",
    });
  };
  return { ...session, platform, announce: announcer(platform, flags), confirm, signal };
}
