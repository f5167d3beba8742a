// A data directory belongs to one cluster. With another cluster's token, its host would start as before, and seem to have joined.
import { join } from "node:path";
import { hostPaths } from "@triarch/host-files";
import { hasFailed, OperationError } from "@triarch/reporting";
import { publicKeyPin, readOptionalFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { serverWithOtherCas } from "../../peers/other-cas.ts";
import { discoverCa } from "../../join/join-client.ts";

/** A server that does not respond proves nothing. @throws OperationError "wrongCluster" */
export async function requireSameCluster(
  platform: Platform,
  { role, dataDir, joinUrl }: Readonly<Record<"role" | "dataDir" | "joinUrl", string>>,
): Promise<void> {
  const { root, pki } = hostPaths(dataDir);
  const caPem = await readOptionalFile(join(pki, "ca.crt"), { platform });
  if (caPem === undefined || (await serverWithOtherCas(platform, [joinUrl], caPem)) === undefined) return;
  try {
    // It succeeds for a host that has only missed a rotation.
    await discoverCa(joinUrl, publicKeyPin(caPem), { platform });
  } catch (cause) {
    if (!hasFailed(cause, "wrongCluster")) return;
    const move = `to move there, erase this ${role} and its volumes with \`triarch down --data-dir ${root} --delete-data --delete-volumes\`, and join again`;
    const remedy = role === "server" ? `if that cluster was restored from this one, add --rejoin; ${move}` : move;
    const message = `${root} already holds a host of a cluster, and ${joinUrl} has other CAs; nothing was changed`;
    throw new OperationError("wrongCluster", message, { remedy, cause });
  }
}
