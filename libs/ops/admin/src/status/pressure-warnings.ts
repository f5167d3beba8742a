// A node under pressure is Ready, and takes no new pods. Pure.
import type { NodeStatus } from "./api-status.ts";

const pressureRemedies: Readonly<Record<string, string>> = {
  DiskPressure: "free space where its data directory and its runtime's images are",
  MemoryPressure: "free memory on it",
};

export function pressureWarnings(nodes: readonly NodeStatus[]): readonly string[] {
  return nodes.flatMap(({ name, pressures = [] }) =>
    pressures.map(
      (type) =>
        `node ${name} has ${type}, so it rejects and evicts pods; ${pressureRemedies[type] ?? "see `kubectl describe node`"}`,
    ),
  );
}
