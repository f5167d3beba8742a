// Derives what the host.json and cluster.json of earlier releases did not record.
import { join } from "node:path";
import type { WithPlatform } from "@triarch/platform";
import type { ClusterPaths, ClusterSpec } from "./specs/cluster-spec.ts";

/** 0.2.0 recorded nothing about a store that it had yet to create. Its first start created the CA before the store. */
export function hasNeverStarted(paths: ClusterPaths, stores: readonly string[], { platform }: WithPlatform): boolean {
  return (
    !platform.files.existsSync(join(paths.pki, "ca.key")) && !stores.some((store) => platform.files.existsSync(store))
  );
}

/** Marks the stores of a local cluster that has never started as new, which permits their creation. */
export function withStoreStates(spec: ClusterSpec, paths: ClusterPaths, { platform }: WithPlatform): ClusterSpec {
  const stores = spec.masters.map(({ name }) => paths.member(name));
  if (!hasNeverStarted(paths, stores, { platform })) return spec;
  return { ...spec, masters: spec.masters.map((server) => ({ ...server, storeState: server.storeState ?? "new" })) };
}
