// Three installed servers from one backup, until all are ready voters. Each has an empty data directory and compile cache,
// as on a new machine, but they share this machine's cores.
import { randomBytes } from "node:crypto";
import { mkdtemp, mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connectWith } from "@triarch/cluster-api";
import { resourceRefs } from "@triarch/client";
import { clusterPaths } from "@triarch/host-files";
import { systemPlatform as platform } from "@triarch/platform";
import { SupervisorClient } from "@triarch/supervisor";
import { must } from "../../../test/support/cluster.ts";
import { runProgram, startProgram, type BackgroundProgram } from "../../../test/support/command.ts";
import { sizesOf, timesOutcome } from "../recovery/times.ts";
import { installSides, inTurns, type StartOptions } from "./sides.ts";

const timeoutMs = 300_000;
const writers = 50;
const addressOf = (server: number): string => `127.0.73.${server}`;

export async function benchRebuild(options: StartOptions): Promise<string> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "triarch-bench-"));
  const { ours, baseline } = await installSides(folder.path, options);
  const [objects = 0] = sizesOf(options, [2_000]);
  await saveBackup(baseline, folder.path, objects);
  const timed = (program: string, procedure: (site: RebuildSite) => Promise<unknown>) => async () => {
    await using site = new RebuildSite(program, await mkdtemp(join(folder.path, "site-")));
    const startMs = performance.now();
    await procedure(site);
    return performance.now() - startMs;
  };
  const rows = await inTurns(options.rounds, timed(ours, atOnce), {
    "at once, beside the baseline's restore and two joins": timed(baseline, (site) => withJoins(site, [[2], [3]])),
    "the same, if those joins begin together": timed(baseline, (site) => withJoins(site, [[2, 3]])),
    "at once, beside this version's restore and two joins": timed(ours, (site) => withJoins(site, [[2], [3]])),
  });
  return timesOutcome(rows, options, []).text;
}

function atOnce(site: RebuildSite): Promise<unknown> {
  return Promise.all([1, 2, 3].map((server) => restore(site, server, `--first-server=${addressOf(1)}`)));
}

async function withJoins(site: RebuildSite, turns: readonly (readonly number[])[]): Promise<void> {
  await restore(site, 1);
  const token = await site.run(1, "token", "create", "--role=server");
  for (const servers of turns)
    await Promise.all(servers.map((server) => site.start(server, `--join=${addressOf(1)}`, `--token=${token}`)));
}

async function restore(site: RebuildSite, server: number, ...flags: string[]): Promise<void> {
  const identity = [`--name=s${server}`, `--advertise-address=${addressOf(server)}`];
  await site.run(server, "snapshot", "restore", "../backup", "--key-file=../key", ...identity, ...flags);
  await site.start(server);
}

/** A bundle with ConfigMaps of 1 KiB. */
async function saveBackup(program: string, folder: string, objects: number): Promise<void> {
  const cwd = await mkdtemp(join(folder, "site-"));
  await using site = new RebuildSite(program, cwd);
  await site.start(1, "--cluster-init");
  const client = await connectWith(join(cwd, "s1/kubeconfig"), "bench", { requestTimeoutMs: timeoutMs, platform });
  const write = async (first: number): Promise<void> => {
    for (let i = first; i < objects; i += writers) {
      const configMap = {
        metadata: { name: `c${i}`, namespace: "default" },
        data: { value: randomBytes(450).toString("hex") },
      };
      await client.create(resourceRefs.configMaps, configMap);
    }
  };
  await Promise.all(Array.from({ length: writers }, (_, i) => write(i))).finally(() => client.close());
  await site.run(1, "snapshot", "keygen", "../key");
  await site.run(1, "snapshot", "save", "../backup", "--bundle", "--key-file=../key");
}

class RebuildSite implements AsyncDisposable {
  readonly #program: string;
  readonly #folder: string;
  readonly #running = new Map<number, BackgroundProgram>();

  constructor(program: string, folder: string) {
    this.#program = program;
    this.#folder = folder;
  }

  async run(server: number, ...args: string[]): Promise<string> {
    return must(args.join(" "), await runProgram(this.#program, args, this.#optionsOf(server))).trim();
  }

  start(server: number, ...flags: string[]): Promise<void> {
    const args = ["server", `--name=s${server}`, `--bind-address=${addressOf(server)}`, "--runtime=hollow", ...flags];
    const running = startProgram(this.#program, args, this.#optionsOf(server));
    this.#running.set(server, running);
    return running.waitForOutput(" is ready", timeoutMs);
  }

  /** An orderly stop would take longer than the round. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const [server, running] of this.#running) {
      running.signal("SIGKILL");
      const left = await new SupervisorClient(clusterPaths(join(this.#folder, `s${server}`)), {
        platform,
      }).liveProcesses();
      await runProgram("kill", ["-KILL", ...left.map(({ pid }) => String(pid))]);
      await running.ended(timeoutMs);
    }
  }

  #optionsOf(server: number) {
    const dataDir = join(this.#folder, `s${server}`);
    return { cwd: this.#folder, timeoutMs, env: { TRIARCH_DATA_DIR: dataDir, NODE_COMPILE_CACHE: `${dataDir}-cache` } };
  }
}
