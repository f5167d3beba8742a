// All three machines of the SeaweedFS recipe lose their power while a client writes. Each file whose fsync had returned
// must be readable afterwards, through a new mount. A machine is a network namespace with a disk of `Disks`.
import { createHash } from "node:crypto";
import { mkdir, open, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import t from "tap";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { condaPrograms } from "@triarch/test-support";
import { runProgram, startProgram, type BackgroundProgram } from "../support/command.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { until } from "../support/until.ts";
import { Disks, needsLoopDisks } from "./disks.ts";
import { commandOf, containers, initContainers } from "./seaweedfs-recipe.ts";

const [timeout, patienceMs, rounds, filesPerRound, writers] = [1_200_000, 180_000, 3, 40, 4];
const weedFolder = await condaPrograms("seaweedfs");
const skip =
  (await needsLoopDisks()) ||
  (weedFolder === undefined && "needs micromamba") ||
  ((await runProgram("etcd", ["--version"])).exitCode !== 0 && "there is no etcd");
if (skip === false) enterOwnNetwork([], { hasOwnMounts: true });

const pods = [0, 1, 2].map((index) => ({ name: `weed-${index}`, address: `192.0.2.1${index}` }));
const shell = (script: string) => runCommand("sh", ["-ec", script], { platform });
const inside = (pod: string): string[] => ["nsenter", `--net=/run/netns/${pod}`, "env"];
const contentOf = (name: string): Buffer => createHash("shake256", { outputLength: 20_000 }).update(name).digest();

async function connectMachines(folder: string): Promise<void> {
  const hosts = ["127.0.0.1 localhost", ...pods.map(({ name, address }) => `${address} ${name}.weed`)];
  await writeFile(join(folder, "hosts"), `${hosts.join("\n")}\n`);
  await shell(`
    mount --bind ${folder}/hosts /etc/hosts; mount -t tmpfs run /run
    ip link add switch up type bridge; ip address add 192.0.2.1/24 dev switch`);
  for (const { name, address } of pods)
    await shell(`
      ip netns add ${name}; ip link add ${name} up master switch type veth peer name eth0 netns ${name}
      ip -n ${name} address add ${address}/24 dev eth0; ip -n ${name} link set eth0 up; ip -n ${name} link set lo up`);
}

/** The recipe's pods, and a client's mount with an empty cache. */
async function powerOn(disks: Disks, folder: string) {
  const mount = join(folder, "mount");
  await mkdir(mount, { recursive: true });
  const running: BackgroundProgram[] = [];
  const kill = async (): Promise<void> => {
    for (const program of running) program.signal("SIGKILL");
    await Promise.all(running.map((program) => program.ended(patienceMs)));
    await runProgram("umount", ["--lazy", mount]);
  };
  /** As a kubelet does, it starts the program again if that exits before `isReady`. */
  const start = async (args: readonly string[], isReady: () => Promise<boolean>): Promise<void> => {
    let program: BackgroundProgram | undefined;
    await until(args.slice(-4).join(" "), patienceMs, async () => {
      if (program === undefined || !isAlive(program)) running.push((program = startProgram("env", args)));
      if (await isReady()) return true;
      throw new Error(program.output().slice(-2_000));
    });
  };
  try {
    const starts: (() => Promise<void>)[] = [];
    for (const [index, { name }] of pods.entries()) {
      const pod = { name, claim: disks.mountPoints[index]!, programs: dirname(weedFolder!) };
      for (const container of initContainers) await runCommand("env", await commandOf(container, pod), { platform });
      for (const container of containers) {
        const command = await commandOf(container, pod);
        starts.push(() => start([...inside(name), ...command], () => isWhole(name)));
      }
    }
    for (const result of await Promise.allSettled(starts.map((begin) => begin())))
      if (result.status === "rejected") throw result.reason;
    const flags = ["-filer=weed-0.weed:8888", `-dir=${mount}`, `-cacheDir=${folder}`, "-localSocket=/run/weed.sock"];
    const isMounted = async () => (await runProgram("mountpoint", ["-q", mount])).exitCode === 0;
    await start([join(weedFolder!, "weed"), "-logtostderr", "mount", ...flags], isMounted);
  } catch (error) {
    await kill();
    throw error;
  }
  return { mount, [Symbol.asyncDispose]: kill };
}

function isAlive({ pid }: BackgroundProgram): boolean {
  return platform.files.existsSync(`/proc/${pid}`);
}

/** Whether the pod's filer is ready, and its master knows three volume servers. */
async function isWhole(pod: string): Promise<boolean> {
  const get = (path: string) => fetch(`http://${pod}.weed:${path}`, { signal: AbortSignal.timeout(5_000) });
  const topology = await (await get("9333/dir/status")).text();
  return new Set(topology.match(/weed-\d\.weed:8080/g)).size === pods.length && (await get("8888/healthz")).ok;
}

async function writeSynced(mount: string, name: string): Promise<AsyncDisposable> {
  const file = await open(join(mount, name), "w");
  try {
    await file.writeFile(contentOf(name));
    await file.sync();
  } catch (error) {
    await file.close().catch(() => undefined);
    throw error;
  }
  return file;
}

/** @returns the files that were synced before the cut */
async function writeUntilPowerCut(disks: Disks, mount: string, round: number): Promise<string[]> {
  const synced: string[] = [];
  let isCut = false;
  const writing = Array.from({ length: writers }, async (_, writer) => {
    for (let count = 0; count < 10 * filesPerRound; count++) {
      if (isCut) return;
      const name = `file-${round}-${writer}-${count}`;
      await using _file = await writeSynced(mount, name);
      synced.push(name);
    }
  });
  const ended = Promise.allSettled(writing);
  await until("synced files", patienceMs, async () => synced.length >= filesPerRound || undefined, 10);
  const before = [...synced];
  await disks.cutPower();
  isCut = true;
  await ended;
  return before;
}

t.setTimeout(timeout);
t.test("synced files survive a power cut of all machines", { timeout, skip }, async (t) => {
  const folder = t.testdir({ disks: {} });
  await connectMachines(folder);
  const disks = await Disks.create(join(folder, "disks"), pods.length);
  await using _disks = { [Symbol.asyncDispose]: () => disks.close() };
  await disks.format();
  const synced: string[] = [];
  for (let round = 0; round <= rounds; round++) {
    if (round > 0) await disks.restorePower();
    await using site = await powerOn(disks, join(folder, `client-${round}`));
    const lost: string[] = [];
    for (const name of synced) {
      const content = await readFile(join(site.mount, name)).catch(() => undefined);
      if (content?.equals(contentOf(name)) !== true) lost.push(name);
      // SeaweedFS retries the read of a lost chunk for long.
      if (lost.length > 0) break;
    }
    if (round > 0 && !t.strictSame(lost, [], `${synced.length} files after power cut ${round}`)) return;
    if (round < rounds) synced.push(...(await writeUntilPowerCut(disks, site.mount, round)));
  }
});
