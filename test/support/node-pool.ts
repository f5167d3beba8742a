// Steps that the tests of NodePools share.
import assert from "node:assert/strict";
import type { NodePool, NodePoolStatus } from "@triarch/plans";
import { until } from "./until.ts";

type Kubectl = (...args: string[]) => Promise<string>;

export function poolManifest(spec: object): string {
  return JSON.stringify({ apiVersion: "triarch.dev/v1alpha1", kind: "NodePool", metadata: { name: "web" }, spec });
}

export async function poolStatus(kubectl: Kubectl): Promise<NodePoolStatus | undefined> {
  return (JSON.parse(await kubectl("get", "nodepool", "web", "-o", "json")) as NodePool).status;
}

/** Waits until the pool `web` is ready with `size` machines, of which none is in `without`. @returns their names */
export function untilPoolHas(kubectl: Kubectl, size: number, without: readonly string[] = []): Promise<string[]> {
  return until(
    `a pool of ${size}`,
    240_000,
    async () => {
      const status = await poolStatus(kubectl);
      const names = status?.machines.map(({ name }) => name) ?? [];
      const isReady = status?.state === "Ready" && names.length === size;
      assert.ok(isReady && !names.some((name) => without.includes(name)), JSON.stringify(status));
      return names;
    },
    1_000,
  );
}
