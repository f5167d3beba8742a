// Connects a server to the revocation of client certificates and to the removal of hosts.
import { ClientGuard, revokedFileBeside } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { followHostRemovals, type RemovalOptions } from "../identity/revoked-clients.ts";
import type { ServeApiOptions } from "./serve-options.ts";

/** The guard stops when the signal aborts. @returns undefined if the server accepts no client certificates */
export function startGuard(
  platform: Platform,
  { tls, clientCaFile, logger }: ServeApiOptions,
  parts: Pick<RemovalOptions, "store" | "signal">,
): ClientGuard | undefined {
  if (tls?.clientCaPem === undefined) return undefined;
  const guard = new ClientGuard(
    {
      revokedFile: clientCaFile && revokedFileBeside(clientCaFile),
      caPem: () => tls.clientCaPem,
    },
    { platform },
  );
  const removals = followHostRemovals(platform, { ...parts, guard, logger });
  parts.signal.addEventListener("abort", () => {
    guard.close();
    removals.close();
  });
  return guard;
}
