// What a caller may do with a repository. Pure.
import { fileRestoreOf, localPathNode, repositoryOf, type PersistentVolume } from "@triarch/apimachinery";
import type { ResticTarget } from "./names.ts";

/** `prune` is only for the servers' own restic. */
export type Right = "read" | "append" | "prune";

/** It lets a user read every repository. The verb is its own, so that a role that may get everything lacks it. */
export const readAllPermission = { verb: "read-files", apiGroup: "triarch.dev", resource: "volumebackups" } as const;

/** The right that one volume gives a node. */
export function rightThrough(volume: PersistentVolume, nodeName: string, repository: string): Right | undefined {
  if (localPathNode(volume) !== nodeName) return undefined;
  if (repositoryOf(volume) === repository) return "append";
  return restoredRepositoryOf(volume) === repository ? "read" : undefined;
}

export function restoredRepositoryOf(volume: PersistentVolume): string | undefined {
  const request = fileRestoreOf(volume);
  return typeof request === "object" && request.source.kind === "backup" ? request.source.repository : undefined;
}

/** An object's name is the hash of its content, so a POST of an existing name cannot change it. */
export function allowsResticRequest(right: Right, method: string, target: ResticTarget): boolean {
  if (method === "GET" || method === "HEAD") return true;
  if (right === "read" || target.kind !== "object" || target.type === "keys") return false;
  return method === "POST" || (method === "DELETE" && (right === "prune" || target.type === "locks"));
}
