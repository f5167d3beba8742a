// Which of a machine's certificates the ledger records, for whom, and when they are replaced. Pure.
import type { Topology } from "@triarch/host-files";
import { storeOwner, type DesiredHost, type Membership } from "@triarch/plans";
import { revokedSerials, type LedgerEntry } from "@triarch/pki";

export interface Ownership {
  readonly isRecorded: (identity: { readonly name: string; readonly usages: readonly string[] }) => boolean;
  readonly ownerOf: (
    host: string,
    member: Extract<Membership, { kind: "member" }>,
  ) => NonNullable<LedgerEntry["server"]>;
  /** A new member then needs new certificates. */
  readonly endsWithMember: boolean;
}

/** The servers of a local cluster share their certificates, so only the administrator's counts. */
const ofMachine: Ownership = {
  isRecorded: ({ name }) => name === "admin",
  ownerOf: () => ({ name: "local", member: "" }),
  endsWithMember: false,
};

const ofMember: Ownership = {
  isRecorded: ({ usages }) => usages.includes("client"),
  ownerOf: (name, member) => ({ name, member: storeOwner(member) }),
  endsWithMember: true,
};

export function ownershipOf({ isLocal }: Topology): Ownership {
  return isLocal ? ofMachine : ofMember;
}

/** A server replaces a certificate that an administrator has revoked, and those that belong to its previous member. */
export function mustReplace(
  { name, membership }: DesiredHost,
  own: readonly LedgerEntry[],
  ledger: readonly LedgerEntry[],
  ownership: Ownership,
): boolean {
  const registered = ledger.filter(({ id }) => own.some((entry) => entry.id === id));
  if (membership.kind === "joining") return ownership.endsWithMember && registered.length > 0;
  if (membership.kind !== "member") return false;
  const revoked = revokedSerials(ledger);
  const { member } = ownership.ownerOf(name, membership);
  return registered.some(
    ({ id, isRemoved, server }) =>
      isRemoved !== true && (revoked.includes(id) || (server !== undefined && server.member !== member)),
  );
}
