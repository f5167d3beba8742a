// A host joins at any address of a server, and afterwards uses only those that the servers advertise.
import { isListening } from "@triarch/host-files";
import { addressOf, type ServerEndpoint } from "@triarch/plans";
import { OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";

/** They outlast the restart of an API server. */
const attemptsMax = 8;
const retryMs = 2_000;

/** @throws OperationError "hostCheckFailed" if this machine reaches none of them */
export async function requireAdvertisedServer(
  platform: Platform,
  servers: readonly Pick<ServerEndpoint, "name" | "apiUrl">[],
  { joinUrl, signal }: { readonly joinUrl: string; readonly signal: AbortSignal },
): Promise<void> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    if (attempt > 0) await platform.timers.sleep(retryMs, { signal });
    for (const { apiUrl } of servers) if (await isListening(new URL(apiUrl), { platform })) return;
  }
  const advertised = servers.map(({ name, apiUrl }) => `${name} at ${apiUrl}`).join(", ");
  const remedy = servers.some(({ apiUrl }) => addressOf(apiUrl) === addressOf(joinUrl))
    ? "open that port in the firewall, and join again"
    : "on each server, run `triarch service install server --advertise-address IP` with an address that this machine reaches, and join again";
  const message = `${addressOf(joinUrl)} responds, but this machine reaches no API that the cluster advertises: ${advertised}`;
  throw new OperationError("hostCheckFailed", message, { remedy });
}
