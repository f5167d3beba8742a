// Names the claims whose data stays on a host that was removed.
import type { PersistentVolume, PersistentVolumeClaim } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { localClaims } from "@triarch/plans";

const claimsNamedMax = 20;

export async function leftClaimsNote(client: Pick<KubeClient, "list">, name: string): Promise<string | undefined> {
  const volumes = await client.list<PersistentVolume>(resourceRefs.persistentVolumes);
  const claims = await client.list<PersistentVolumeClaim>(resourceRefs.persistentVolumeClaims);
  const held = localClaims(new Set([name]), volumes.items, claims.items).get(name);
  if (held === undefined) return undefined;
  const more = held.length > claimsNamedMax ? ` and ${held.length - claimsNamedMax} more` : "";
  return (
    `${name} keeps the only copy of ${held.slice(0, claimsNamedMax).join(", ")}${more}; ` +
    "their pods wait until it rejoins, or until you move the files (docs/guides/storage.md#a-volume-is-missing)"
  );
}
