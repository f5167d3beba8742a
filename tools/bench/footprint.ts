// Start time and idle memory of the default local cluster, measured alternately with another checkout.
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { runCommand, tryCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { triarchProgram } from "../test/test-clusters.ts";
import { median, table } from "./figures.ts";

const idleMs = 30_000;
const timeoutMs = 180_000;

type Figures = Readonly<Record<string, number>>;

export async function benchFootprint(options: {
  rounds: number;
  json: boolean;
  baseline: string | undefined;
}): Promise<string> {
  const current: Figures[] = [];
  const baseline: Figures[] = [];
  for (let round = 0; round < options.rounds; round++) {
    current.push(await measure(join(import.meta.dirname, "../..")));
    if (options.baseline !== undefined) baseline.push(await measure(options.baseline));
  }
  if (options.json) return JSON.stringify({ current, baseline });
  const rows = Object.keys(current[0] ?? {}).map((name) => {
    const of = (rounds: Figures[]): number => median(rounds.map((figures) => figures[name] ?? NaN));
    const compared =
      baseline.length === 0 ? ["", ""] : [of(baseline).toFixed(1), (of(current) / of(baseline)).toFixed(2)];
    return [name, of(current).toFixed(1), ...compared];
  });
  return table(["", "this checkout", "baseline", "ratio"], rows);
}

async function measure(checkout: string): Promise<Figures> {
  const folder = await mkdtemp(join(tmpdir(), "triarch-bench-"));
  const args = (...command: string[]): string[] => [
    triarchProgram(checkout),
    ...command,
    "--data-dir",
    join(folder, "data"),
  ];
  await runCommand(process.execPath, [triarchProgram(checkout), "--version"], { timeoutMs, platform }); // builds, if needed
  try {
    const startedAtMs = performance.now();
    const up = await tryCommand(process.execPath, args("up", "--detach"), {
      timeoutMs,
      env: { NO_COLOR: "1" },
      platform,
    });
    const upSeconds = (performance.now() - startedAtMs) / 1000;
    if (up.exitCode !== 0) throw new Error(up.stderr);
    await delay(idleMs);
    const resident = await residentMiB(folder);
    return {
      "servers ready, s": Number(/3 servers.* ([\d.]+) s$/m.exec(up.stderr)?.[1]),
      "whole `up`, s": upSeconds,
      processes: resident.length,
      "summed RSS, MiB": resident.reduce((sum, size) => sum + size, 0),
    };
  } finally {
    await runCommand(process.execPath, args("down", "--delete-data"), { timeoutMs, platform });
    await rm(folder, { recursive: true });
  }
}

/** The RSS of each process whose command line names `folder`. */
async function residentMiB(folder: string): Promise<number[]> {
  const sizes: number[] = [];
  for (const pid of (await readdir("/proc")).filter((name) => /^\d+$/.test(name))) {
    const read = (name: string): Promise<string> => readFile(`/proc/${pid}/${name}`, "utf8").catch(() => "");
    if ((await read("cmdline")).includes(folder))
      sizes.push(Number(/VmRSS:\s+(\d+)/.exec(await read("status"))?.[1] ?? 0) / 1024);
  }
  return sizes;
}
