// The paths of `backupRoutes`, and the names of the files that lie beside restic's own in a repository's folder. Pure.
//
//   copy-RECEIVED-AT-SIZE-point|plain-SNAPSHOT   a committed copy
//   key-NAME                                     the volume key of the password
//   password.age, recipients-DIGEST              the password, and for whom it is encrypted
//   unclaimed-SINCE                              the volume and its claim are gone
//   prune-due                                    snapshots were forgotten, and their data is still there
//   volume.json                                  the volume's `VolumeShape`
//
// All facts about copies are in the names, so one listing reads them.
import { backupRoutes, isRepositoryName, type SavedCopy } from "@triarch/apimachinery";

const objectTypes = ["data", "index", "keys", "locks", "snapshots"] as const;
export type ObjectType = (typeof objectTypes)[number];

export type ResticTarget =
  | { readonly kind: "config" }
  | { readonly kind: "list"; readonly type: ObjectType }
  | { readonly kind: "object"; readonly type: ObjectType; readonly id: string };

export type Route =
  | { readonly kind: "claim"; readonly claim: string }
  | { readonly kind: "access" | "copies"; readonly repository: string }
  | { readonly kind: "restic"; readonly repository: string; readonly target: ResticTarget };

export interface Copy extends SavedCopy {
  /** By the server's clock. The node chooses `atMs`, so only this orders and expires copies. */
  readonly receivedAtMs: number;
}

export const fileNames = {
  config: "config",
  sealedPassword: "password.age",
  plainPassword: "password.txt",
  pruneDue: "prune-due",
  shape: "volume.json",
} as const;
export const prefixes = { key: "key-", recipients: "recipients-", unclaimed: "unclaimed-" } as const;

/** Nothing is decoded, so an escaped character is invalid. @returns undefined for an unknown path */
export function parseRoute(path: string): Route | undefined {
  if (!path.startsWith(`${backupRoutes.prefix}/`)) return undefined;
  const segments = path.slice(backupRoutes.prefix.length + 1).split("/");
  if (segments.length === 2)
    return isRepositoryName([...segments, "any"].join("/")) ? { kind: "claim", claim: segments.join("/") } : undefined;
  const [repository, kind, rest] = [segments.slice(0, 3).join("/"), segments[3], segments.slice(4)];
  if (!isRepositoryName(repository)) return undefined;
  if (kind === "access" || kind === "copies") return rest.length === 0 ? { kind, repository } : undefined;
  const target = parseResticTarget(rest.join("/"));
  return kind === "restic" && target !== undefined ? { kind, repository, target } : undefined;
}

/** @param path below the repository's URL */
export function parseResticTarget(path: string): ResticTarget | undefined {
  if (path === fileNames.config) return { kind: "config" };
  const [first, id, ...rest] = path.split("/");
  const type = objectTypes.find((known) => known === first);
  if (type === undefined || id === undefined || rest.length > 0) return undefined;
  if (id === "") return { kind: "list", type };
  return isResticId(id) ? { kind: "object", type, id } : undefined;
}

export function isResticId(text: unknown): text is string {
  return typeof text === "string" && /^[0-9a-f]{64}$/.test(text);
}

/** As restic lays out a directory or a bucket, so that it can open the repository by itself. */
export function objectName(type: ObjectType, id: string): string {
  return type === "data" ? `data/${id.slice(0, 2)}/${id}` : `${type}/${id}`;
}

export function copyName({ receivedAtMs, atMs, sizeBytes, isPoint, snapshot }: Copy): string {
  return ["copy", receivedAtMs, atMs, sizeBytes, isPoint ? "point" : "plain", snapshot].join("-");
}

/** @returns newest first. Two servers may each have recorded a commit that was repeated, so a snapshot can recur. */
export function copiesIn(names: readonly string[]): Copy[] {
  const copies = names.flatMap((name) => {
    const [, received, at, size, kind, snapshot] =
      /^copy-(\d{1,16})-(\d{1,16})-(\d{1,16})-(point|plain)-([0-9a-f]{64})$/.exec(name) ?? [];
    if (snapshot === undefined) return [];
    const numbers = { receivedAtMs: Number(received), atMs: Number(at), sizeBytes: Number(size) };
    return [{ snapshot, isPoint: kind === "point", ...numbers }];
  });
  return copies.sort((left, right) => right.receivedAtMs - left.receivedAtMs);
}

export function savedCopyOf({ snapshot, atMs, isPoint, sizeBytes }: SavedCopy): SavedCopy {
  return { snapshot, atMs, isPoint, sizeBytes };
}

/** What follows the prefix, in each name that has it. */
export function valuesIn(names: readonly string[], prefix: string): string[] {
  return names.filter((name) => name.startsWith(prefix)).map((name) => name.slice(prefix.length));
}
