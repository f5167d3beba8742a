// The store and the API beside their peers, loaded by programs that are not ours. A Node client would take a large share
// of the machine, which makes two servers look more alike than they are.
import { hasCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { withFolder } from "../etcd/clusters.ts";
import { median, progress, range, short, table } from "../figures.ts";
import { measuresOf, type Measure, type Outcome } from "../outcome.ts";
import { apiRows } from "./api-rows.ts";
import { clientGoRows } from "./client-go-rows.ts";
import type { Comparison, ComparisonOptions, Round } from "./comparison.ts";
import { writeFloorMs } from "./floors.ts";
import { storeRows } from "./store-rows.ts";

const groups = [
  { name: "store", programs: ["etcd", "benchmark"], measure: storeRows },
  { name: "API", programs: ["etcd", "kube-apiserver", "wrk"], measure: apiRows },
  { name: "client-go", programs: ["etcd", "kube-apiserver", "go"], measure: clientGoRows },
];

/** The other programs are only the load. */
const peerPrograms = ["etcd", "kube-apiserver"];

export async function benchPeers(options: ComparisonOptions & { readonly only: string | undefined }): Promise<Outcome> {
  const rows: Comparison[] = [];
  const used: string[] = [];
  for (const { name, programs, measure } of groups.filter((group) => group.name.includes(options.only ?? ""))) {
    const found = await Promise.all(programs.map((program) => hasCommand(program, { platform })));
    if (found.includes(false)) {
      progress(`skipping the ${name} rows: they need ${programs.join(", ")} on the PATH`);
      continue;
    }
    rows.push(...(await withFolder((dir) => measure(dir, options))));
    used.push(...programs);
  }
  const { syncMs, roundTripMs } = await withFolder(writeFloorMs);
  const floors = measuresOf([{ "fdatasync, ms": syncMs, "TLS round trip, ms": roundTripMs }]);
  return {
    text: `${comparisonTable(rows)}\n\nfdatasync ${short(syncMs)} ms, TLS round trip ${short(roundTripMs)} ms`,
    measures: rows.length === 0 ? [] : [...rows.flatMap(comparisonMeasures), ...floors],
    peers: peerPrograms.filter((program) => used.includes(program)),
  };
}

function comparisonTable(rows: readonly Comparison[]): string {
  const medianOf = (rounds: readonly Round[], figure: keyof Round): string =>
    short(median(rounds.map((round) => round[figure])));
  const cells = rows.map(({ name, ours, peer, ratios, floor }) => [
    name,
    medianOf(ours, "perSecond"),
    medianOf(peer, "perSecond"),
    short(median(ratios)),
    range(ratios),
    medianOf(ours, "cpuMicros"),
    medianOf(peer, "cpuMicros"),
    floor === undefined ? "" : short(floor),
  ]);
  return table(["", "triarch/s", "peer/s", "ratio", "its range", "CPU us", "peer CPU us", "bare Node/s"], cells);
}

function comparisonMeasures({ name, ours, peer, floor }: Comparison): Measure[] {
  const named = ({ perSecond, cpuMicros }: Round): Record<string, number> => ({
    [`${name}: per second`]: perSecond,
    [`${name}: CPU, us`]: cpuMicros,
  });
  const bare = floor === undefined ? [] : [{ name: `${name}: bare Node, per second`, ours: [floor] }];
  return [...measuresOf(ours.map(named), peer.map(named)), ...bare];
}
