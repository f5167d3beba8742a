// The installed command's short runs, and `triarch api` until it is ready, beside a baseline.
import { mkdtemp, mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { must } from "../../../test/support/cluster.ts";
import { runProgram, startProgram } from "../../../test/support/command.ts";
import { timesOutcome, type Times } from "../recovery/times.ts";
import { installSides, inTurns, type StartOptions } from "./sides.ts";

const basePort = 24_600;
const timeoutMs = 120_000;

export async function benchStart(options: StartOptions): Promise<string> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "triarch-bench-"));
  const { ours, baseline, checkout } = await installSides(folder.path, options);
  const cache = join(folder.path, "cache");
  const run = async (program: string, ...args: string[]): Promise<number> => {
    const startMs = performance.now();
    must(args.join(" "), await runProgram(program, args, { env: { NODE_COMPILE_CACHE: cache }, timeoutMs }));
    return performance.now() - startMs;
  };
  const rows: Times[] = [];
  const compare = async (name: string, time: (program: string) => Promise<number>): Promise<void> => {
    // An untimed run fills the compile caches.
    for (const program of [ours, baseline, checkout]) await time(program);
    const others = {
      [`${name}, beside its package`]: () => time(baseline),
      [`${name}, beside its checkout`]: () => time(checkout),
    };
    rows.push(...(await inTurns(options.rounds, () => time(ours), others)));
  };

  await compare("api", (program) => timeApi(program, folder.path, cache));
  const firstRun = { "api, first run on a machine": () => timeApi(baseline, folder.path) };
  rows.push(...(await inTurns(options.rounds, () => timeApi(ours, folder.path), firstRun)));
  await compare("--version", (program) => run(program, "--version"));
  await compare("--help", (program) => run(program, "--help"));
  await compare("completion", (program) => run(program, "completion", "bash"));
  const dataDir = `--data-dir=${join(folder.path, "cluster")}`;
  try {
    await run(ours, "up", "--detach", "--runtime=hollow", "--no-system-packages", `--base-port=${basePort}`, dataDir);
    await compare("status", (program) => run(program, "status", dataDir));
    await compare("status -o json", (program) => run(program, "status", "-o", "json", dataDir));
  } finally {
    await run(ours, "down", dataDir);
  }
  rows.push(
    ...(await inTurns(options.rounds, () => run(ours, "--version"), {
      "--version, beside an empty Node": () => run(process.execPath, "-e", ""),
    })),
  );
  return timesOutcome(rows, options, []).text;
}

/** With TLS, in an empty data directory. @param cache default: an empty one */
async function timeApi(program: string, folder: string, cache?: string): Promise<number> {
  const cwd = await mkdtemp(join(folder, "api-"));
  const env = { NODE_COMPILE_CACHE: cache ?? join(cwd, "cache") };
  const startMs = performance.now();
  const server = startProgram(program, ["api", `--port=${basePort}`, "--token=bench", "--data-dir=data"], { cwd, env });
  try {
    await server.waitForOutput("kubeconfig is", timeoutMs);
    return performance.now() - startMs;
  } finally {
    server.signal("SIGTERM");
    await server.ended(timeoutMs);
  }
}
