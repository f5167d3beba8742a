// The store and the API beside their peers, loaded by programs that are not ours. A Node client would take a large share
// of the machine, which makes two servers look more alike than they are.
import { hasCommand } from "@triarch/machine";
import { withFolder } from "../etcd/clusters.ts";
import { median, progress, range, short, table } from "../figures.ts";
import { apiRows } from "./api-rows.ts";
import { clientGoRows } from "./client-go-rows.ts";
import type { Comparison, ComparisonOptions } from "./comparison.ts";
import { writeFloorMs } from "./floors.ts";
import { storeRows } from "./store-rows.ts";

const groups = [
  { name: "store", programs: ["etcd", "benchmark"], measure: storeRows },
  { name: "API", programs: ["etcd", "kube-apiserver", "wrk"], measure: apiRows },
  { name: "client-go", programs: ["etcd", "kube-apiserver", "go"], measure: clientGoRows },
];

export async function benchPeers(options: ComparisonOptions & { readonly only: string | undefined }): Promise<string> {
  const rows: Comparison[] = [];
  for (const { name, programs, measure } of groups.filter((group) => group.name.includes(options.only ?? ""))) {
    const found = await Promise.all(programs.map((program) => hasCommand(program)));
    if (found.includes(false)) progress(`skipping the ${name} rows: they need ${programs.join(", ")} on the PATH`);
    else rows.push(...(await withFolder((dir) => measure(dir, options))));
  }
  const { syncMs, roundTripMs } = await withFolder(writeFloorMs);
  const cells = rows.map(({ name, ours, peer, ratios, floor }) => [
    name,
    ...[ours.perSecond, peer.perSecond, median(ratios)].map(short),
    range(ratios),
    ...[ours.cpuMicros, peer.cpuMicros].map(short),
    floor === undefined ? "" : short(floor),
  ]);
  const head = ["", "triarch/s", "peer/s", "ratio", "its range", "CPU us", "peer CPU us", "bare Node/s"];
  return `${table(head, cells)}\n\nfdatasync ${short(syncMs)} ms, TLS round trip ${short(roundTripMs)} ms`;
}
