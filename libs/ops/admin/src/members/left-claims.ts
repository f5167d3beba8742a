// Names the claims whose data stays on a host that was removed.
import {
  holdingOf,
  savedRecordOf,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
} from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { localClaims } from "@triarch/plans";
import { claimFactsOf } from "../volumes/claim-facts.ts";

const claimsNamedMax = 20;

export async function leftClaimsNote(client: Pick<KubeClient, "list">, name: string): Promise<string | undefined> {
  const volumes = await client.list<PersistentVolume>(resourceRefs.persistentVolumes);
  const claims = await client.list<PersistentVolumeClaim>(resourceRefs.persistentVolumeClaims);
  const held = localClaims(new Set([name]), volumes.items, claims.items).get(name);
  if (held === undefined) return undefined;
  const more = held.length > claimsNamedMax ? ` and ${held.length - claimsNamedMax} more` : "";
  const saved = volumes.items.flatMap((volume) => {
    const [claim, record] = [
      `${volume.spec?.claimRef?.namespace}/${volume.spec?.claimRef?.name}`,
      savedRecordOf(volume),
    ];
    const isNamed = volume.status?.phase === "Bound" && held.slice(0, claimsNamedMax).includes(claim);
    return record === undefined || !isNamed ? [] : `${claim} as of ${new Date(record.currentAtMs).toISOString()}`;
  });
  const copies = saved.length === 0 ? "" : `; \`triarch volume restore CLAIM\` brings back ${saved.join(", ")}`;
  const nodes = volumes.items.some(holdingOf) ? (await client.list<Node>(resourceRefs.nodes)).items : [];
  const promotable = claimFactsOf(volumes.items, nodes).flatMap((facts) =>
    facts.kind !== "foreign" && facts.node === name && facts.promotable !== undefined ? facts.claim : [],
  );
  const standbys =
    promotable.length === 0
      ? ""
      : `; \`triarch volume promote --from ${name}\` starts ${promotable.slice(0, claimsNamedMax).join(", ")} from standbys, without the last writes`;
  return (
    `${name} keeps the only ${saved.length + promotable.length === 0 ? "" : "current "}copy of ${held.slice(0, claimsNamedMax).join(", ")}${more}; ` +
    `their pods wait until it rejoins, or until you move the files (docs/guides/storage.md#a-volume-is-missing)${standbys}${copies}`
  );
}
