// Three servers beside three kube-apiservers on etcd, loaded by the Go program in ../client-go.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { renderKubeconfig } from "@triarch/client";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { go } from "../../test/programs/go-module.ts";
import { startApiSides, type ApiSide } from "./api-sides.ts";
import { compare, type Comparison, type ComparisonOptions, type LoadResult, type Side } from "./comparison.ts";

const namespace = "bench";
const pods = 2_000;
const timeoutMs = 600_000;

const cases = [
  { name: "informer started on 2,000 pods, 1 client", operation: "informer", workers: 1 },
  { name: "informer started on 2,000 pods, 6 clients", operation: "informer", workers: 6 },
  { name: "Lease renewed, 63 clients", operation: "lease", workers: 63 },
] as const;

type RunLoad = (...flags: readonly string[]) => Promise<LoadResult>;

export async function clientGoRows(dir: string, { rounds, seconds }: ComparisonOptions): Promise<Comparison[]> {
  const program = join(dir, "client-go");
  await go(join(import.meta.dirname, "../client-go"), "build", "-trimpath", "-buildvcs=false", "-o", program, ".");
  await using resources = new AsyncDisposableStack();
  const sides = await startApiSides(resources, dir, namespace);
  const ours = await prepare(program, sides.ours, join(dir, "triarch.kubeconfig"));
  const theirs = await prepare(program, sides.peer, join(dir, "peer.kubeconfig"));
  const rows: Comparison[] = [];
  for (const { name, operation, workers } of cases) {
    const side = ({ pids }: ApiSide, run: RunLoad): Side => ({
      pids,
      run: () => run(`-operation=${operation}`, `-workers=${workers}`, `-duration=${seconds}s`),
    });
    rows.push(await compare(name, side(sides.ours, ours), side(sides.peer, theirs), rounds));
  }
  return rows;
}

/** Creates the pods. */
async function prepare(program: string, { access }: ApiSide, kubeconfig: string): Promise<RunLoad> {
  const text = renderKubeconfig({ cluster: "bench", user: "admin" }, access.servers[0] ?? "", access);
  await writeFile(kubeconfig, text, { mode: 0o600 });
  const target = [`-kubeconfig=${kubeconfig}`, `-servers=${access.servers.join()}`, `-namespace=${namespace}`];
  const run: RunLoad = async (...flags) =>
    JSON.parse(
      await runCommand(program, [...target, `-pods=${pods}`, ...flags], { timeoutMs, platform }),
    ) as LoadResult;
  await run("-operation=create-pods", "-workers=6");
  return run;
}
