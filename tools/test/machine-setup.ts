// Prepares the machine for the tests, as far as its permissions allow: system packages, a Docker Engine, the local
// image, kubectl and helm. It prints a line for anything that is unavailable, and the tests that need it report a skip.
import { readFile } from "node:fs/promises";
import { imageWith, needsLab } from "@triarch/lab";
import {
  dockerClient,
  dockerVersion,
  ensureLocalImage,
  hasCommand,
  installPackages,
  missingPackages,
  runCommand,
  startDockerEngine,
  testPackages,
  volumePackages,
  workerPackages,
} from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { condaPrograms } from "@triarch/test-support";
import { ensureClientPrograms } from "./client-programs.ts";
import { longPackages } from "./long-packages.ts";
import type { Requirement } from "./requirements.ts";
import { triarchProgram } from "./test-clusters.ts";

const engineStopMs = 20_000;
const buildTimeoutMs = 300_000;
/** These are installed only for the suites that ask for them. */
const largePackages: Readonly<Record<string, Requirement>> = {
  chromium: "browser",
  prometheus: "prometheus",
  mmdebstrap: "lab",
};

export interface MachineSetup {
  /** Stops whatever the setup started. */
  undo(): Promise<void>;
}

export async function setUpMachine(
  top: string,
  options: {
    readonly requires: ReadonlySet<Requirement>;
    readonly condaPackages?: ReadonlySet<string>;
    readonly systemPackages: boolean;
    readonly long: boolean;
    readonly say: (line: string) => void;
  },
): Promise<MachineSetup> {
  const { say, requires } = options;
  const undo: (() => Promise<void>)[] = [];
  const attempt = async (what: string, work: () => Promise<string | undefined>): Promise<void> => {
    try {
      const done = await work();
      if (done !== undefined) say(done);
    } catch (error) {
      say(`${what}: ${error instanceof Error ? error.message : String(error)}`);
    }
  };
  const isRoot = process.getuid?.() === 0;
  await attempt("system packages", async () => {
    if (!requires.has("packages")) return undefined;
    const wanted = testPackages.filter(({ name }) => requires.has(largePackages[name] ?? "packages"));
    const missing = await missingPackages([...workerPackages, ...volumePackages, ...wanted]);
    if (missing.length === 0) return undefined;
    const names = missing.map((systemPackage) => systemPackage.name).join(" ");
    if (!options.systemPackages) return `not installed (--no-system-packages): ${names}`;
    if (!isRoot || !(await hasCommand("apt-get", { platform }))) return `not installed (needs root and apt): ${names}`;
    say(`installing system packages: ${names}`);
    await installPackages(missing);
    return "system packages installed";
  });
  if (options.long && options.systemPackages && isRoot && (await hasCommand("apt-get", { platform }))) {
    // One at a time, since not every distribution has all of them.
    for (const missing of await missingPackages(longPackages))
      await attempt(missing.name, () => installPackages([missing]).then(() => `${missing.name} installed`));
  }
  if (requires.has("docker") && isRoot && (await hasCommand("dockerd", { platform }))) {
    await attempt("Docker Engine", async () => {
      if ((await dockerVersion()) !== undefined) return undefined;
      const version = await startDockerEngine("/var/log/triarch");
      undo.push(stopDockerEngine);
      return `Docker Engine ${version} started for the tests`;
    });
    await attempt("local image", async () =>
      (await ensureLocalImage(dockerClient())) ? "local image built" : undefined,
    );
  }
  // The first download takes minutes, which would count against a test's time limit.
  await attempt("the lab's image", async () => {
    if (requires.has("lab") && (await needsLab()) === false) await imageWith({ runtime: "docker", firewall: "ufw" });
    return undefined;
  });
  // Otherwise the first test that runs `triarch` would build it within its own time limit.
  await attempt("bundle", async () => {
    await runCommand(process.execPath, [triarchProgram(top), "--version"], { timeoutMs: buildTimeoutMs, platform });
    return undefined;
  });
  await attempt("kubectl and helm", async () => {
    if (!requires.has("clients")) return undefined;
    for (const line of await ensureClientPrograms(top, options)) say(line);
    return undefined;
  });
  for (const spec of options.condaPackages ?? [])
    await attempt(spec, async () =>
      (await condaPrograms(spec)) ? undefined : `not installed (needs micromamba): ${spec}`,
    );
  return {
    undo: async () => {
      for (const undoStep of undo.reverse()) await undoStep();
    },
  };
}

async function stopDockerEngine(): Promise<void> {
  const pid = Number(await readFile("/var/run/docker.pid", "utf8").catch(() => ""));
  if (!Number.isInteger(pid) || pid <= 1) return;
  try {
    process.kill(pid, "SIGTERM");
    const deadline = performance.now() + engineStopMs;
    while (performance.now() < deadline) {
      process.kill(pid, 0);
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  } catch {
    // The process has exited.
  }
}
