// The built-in ingress as a manifest file, so that it changes only once all servers agree, and is pruned like any other.
import { hash } from "node:crypto";
import type { ManifestFile } from "./manifest-directory.ts";
import { manifestObject } from "./parse-manifest.ts";
import { ownLabel, traefikObjects } from "./traefik.ts";

export interface IngressOptions {
  /** `none` removes what an earlier `traefik` has installed. */
  readonly controller: "traefik" | "none";
  readonly args: readonly string[];
  /** Default: the pinned one. */
  readonly image?: string | undefined;
}

export function ingressManifest({ controller, args, image }: IngressOptions): ManifestFile {
  const documents = controller === "traefik" ? traefikObjects(args, image) : [];
  const objects = documents.map(manifestObject).map((object) => ({
    ...object,
    replaces: object.kind === "CustomResourceDefinition" ? ("ownDefinition" as const) : ownLabel,
  }));
  return { kind: "valid", digest: hash("sha256", JSON.stringify(documents)), objects, mayBeTruncated: false };
}
