// The original cluster may have come back between a restore and the restored server's first start. This check precedes
// the supervisor's port and every call to another host, from which the original's servers would learn that they are
// superseded, and the member, which would take the virtual IP and write to the backups.
import { findLivingServer } from "@triarch/cluster-api";
import { OperationError } from "@triarch/reporting";
import type { InstalledHost } from "../installed/installed-host.ts";

/**
 * The finding is recorded. The original has accepted writes since the restore, and systemd would otherwise repeat the
 * start until it meets a moment in which the original does not respond.
 *
 * @throws OperationError "quorumIntact"
 */
export async function requireOriginalStopped(host: InstalledHost, signal: AbortSignal): Promise<void> {
  const { original } = host.spec;
  if (original === undefined) return;
  const respondedAt = original.respondedAt ?? (await findLivingServer(original, { platform: host.platform, signal }));
  if (respondedAt === undefined) return;
  if (original.respondedAt === undefined) await host.update({ original: { ...original, respondedAt } });
  throw new OperationError(
    "quorumIntact",
    `the original cluster has responded at ${respondedAt} with a quorum since the restore, so this server would be a second cluster`,
    {
      remedy:
        "repeat `triarch snapshot restore` with --copy for a test copy beside it, or without after you have stopped every server of it",
    },
  );
}
