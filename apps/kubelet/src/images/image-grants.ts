// What entitles a pod to an image that was pulled with credentials, and the file that lists it for each image. Pure.
import { hash } from "node:crypto";
import type { RegistryCredentials } from "@triarch/cri";

/** A pod, a Secret or a service account by its uid, a digest of credentials, or `everyPod`. */
export type Grant = string;

export interface PendingPull {
  readonly image: string;
  /** What the reference named before the pull. */
  readonly previousId?: string | undefined;
}

interface AccessRecords {
  /** By image id. */
  readonly grants: Map<string, readonly Grant[]>;
  readonly pulls: readonly PendingPull[];
}

/** The image was pulled without credentials, or with the node's. */
export const everyPod: Grant = "node";
/** For each image and kind of grant. Beyond this, the one that was used longest ago is dropped. */
const grantsPerKindMax = 128;

/** An object that is created again under its name has another uid, and inherits nothing. */
export function objectGrants(kind: "pod" | "secret" | "account", uid: string | undefined): readonly Grant[] {
  return uid ? [`${kind}:${uid}`] : [];
}

export function credentialsGrant({ username, password, identityToken = "" }: RegistryCredentials): Grant {
  return `credentials:${hash("sha256", JSON.stringify([username, password, identityToken]))}`;
}

export function withGrants(known: readonly Grant[], added: readonly Grant[]): readonly Grant[] {
  const all = [...known.filter((grant) => !added.includes(grant)), ...new Set(added)];
  if (all.includes(everyPod)) return [everyPod];
  const byKind = Map.groupBy(all, (grant) => grant.split(":", 1)[0]);
  return [...byKind.values()].flatMap((grants) => grants.slice(-grantsPerKindMax));
}

export function encodeAccess({ grants, pulls }: AccessRecords): string {
  return JSON.stringify({ formatVersion: 1, grants: Object.fromEntries(grants), pulls });
}

/** @throws Error if the text is damaged or of another version */
export function decodeAccess(text: string): AccessRecords {
  const { formatVersion, grants, pulls } = Object(JSON.parse(text)) as Record<string, unknown>;
  if (formatVersion !== 1) throw new Error(`unknown format version ${JSON.stringify(formatVersion)}`);
  const isGrants = (list: unknown): boolean => Array.isArray(list) && list.every((grant) => typeof grant === "string");
  const isPull = (pull: unknown): boolean => typeof (Object(pull) as Partial<PendingPull>).image === "string";
  const hasGrants = typeof grants === "object" && grants !== null && Object.values(grants).every(isGrants);
  if (!hasGrants || !Array.isArray(pulls) || !pulls.every(isPull)) throw new Error("it is damaged");
  return { grants: new Map(Object.entries(grants as Record<string, Grant[]>)), pulls: pulls as PendingPull[] };
}
