// When a node stops being Ready because no pod can be synced, and what a stalled disk does to probes.
import { EventEmitter } from "node:events";
import t, { type Test } from "tap";
import type { Node, Pod } from "@triarch/apimachinery";
import type { NodeRuntime } from "@triarch/cri";
import { systemPlatform, type Platform } from "@triarch/platform";
import { createHollowRuntime } from "@triarch/runtime-hollow";
import { silentLogger } from "@triarch/telemetry";
import { FakeClock } from "@triarch/test-support";
import { DiskWatch } from "../src/model/disk-watch.ts";
import { SyncHealth } from "../src/model/sync-health.ts";
import { NodeAgent, type NodeAgentOptions } from "../src/node/node-agent.ts";
import { machineFacts } from "../src/node/node-status.ts";
import type { PodContext } from "../src/pods/pod-context.ts";
import { PodHolder, type PodHolderOptions } from "../src/pods/pod-holder.ts";
import { PodManager } from "../src/pods/pod-manager.ts";
import { runProbe } from "../src/probes/probe-check.ts";
import { ProbeManager } from "../src/probes/probe-manager.ts";

const minuteMs = 60_000;
const facts = await machineFacts(systemPlatform, import.meta.dirname);
const nothing = (): undefined => undefined;

/** Calls pass through named gates, which a test can close or make slow. */
class Gates {
  readonly #time: FakeClock;
  readonly #closed = new Map<string, PromiseWithResolvers<void>>();
  delayMs = 0;

  constructor(time: FakeClock) {
    this.#time = time;
  }

  close(...names: readonly string[]): void {
    for (const name of names) this.#closed.set(name, Promise.withResolvers());
  }

  openAll(): void {
    for (const gate of this.#closed.values()) gate.resolve();
    this.#closed.clear();
  }

  async pass(...names: readonly string[]): Promise<void> {
    if (this.delayMs > 0) await new Promise<void>((resolve) => this.#time.after(this.delayMs, resolve));
    for (const name of names) await this.#closed.get(name)?.promise;
  }
}

function diskWatch(time: FakeClock, gates: Gates, health: SyncHealth): DiskWatch {
  const open = async (folder: string) => ({
    writeFile: async () => undefined,
    datasync: () => gates.pass(folder),
    [Symbol.asyncDispose]: async () => undefined,
  });
  const stat = async (folder: string) => ({ dev: folder.length });
  const files = { access: () => gates.pass("threads"), stat, statfs: stat, open };
  const options = { clock: time, timers: time, health, folders: ["/data", "/runtime"] };
  return new DiskWatch({ files } as unknown as Platform, options);
}

function gatedRuntime(time: FakeClock, gates: Gates): NodeRuntime {
  const runtime = createHollowRuntime({ clock: time, nodeName: "n" });
  runtime.setPodCidr("10.244.0.0/24");
  for (const name of ["listPods", "getPod", "collectGarbage", "pullImage"] as const) {
    const call = runtime[name].bind(runtime) as (subject?: string) => Promise<unknown>;
    const gated = (subject?: string) => gates.pass(name, `${name} ${subject}`).then(() => call(subject));
    Object.assign(runtime, { [name]: gated });
  }
  return runtime;
}

async function started(t: Test) {
  const time = new FakeClock();
  const gates = new Gates(time);
  const runtime = gatedRuntime(time, gates);
  let node: Node = { spec: { podCIDR: "10.244.0.0/24" } };
  const readiness: string[] = [];
  const ready = () => node.status?.conditions?.find(({ type }) => type === "Ready");
  const patch = async (_ref: unknown, _key: unknown, { status }: Node): Promise<Node> => {
    node = { ...node, ...(status && { status }) };
    if (status !== undefined && readiness.at(-1) !== ready()?.status) readiness.push(ready()?.status ?? "");
    return node;
  };
  const health = new SyncHealth(time, () => agent.changed());
  const common = { clock: time, timers: time, logger: silentLogger, runtime, health };
  const agent = new NodeAgent(systemPlatform, {
    ...common,
    client: { get: async () => node, patch },
    nodes: { get: () => node },
    checkNetwork: () => gates.pass("threads"),
    facts,
    allocatable: facts,
    statusPeriodMs: 10_000,
  } as unknown as NodeAgentOptions);
  const manager = new PodManager({
    ...common,
    // A pull reads the node's credentials, and the fake clock would not wait for a real file.
    platform: {
      ...systemPlatform,
      clock: time,
      timers: time,
      files: { readFile: () => Promise.reject(new Error("none")) },
    },
    holder: new PodHolder({ ...common, volumes: { byIndex: () => [] } } as unknown as PodHolderOptions),
    isSynced: () => true,
    node: { nodeName: "n", hostIp: "192.0.2.1", allocatable: facts },
    dns: { domain: "test" },
    services: { list: () => [] },
    admission: { admit: async () => undefined, reserve: nothing, release: nothing },
    reporter: { newest: (pod: Pod) => pod, report: nothing, forget: nothing },
    recorder: { event: nothing },
    setUpHollowVolumes: (pod: Pod) => gates.pass(`volumes ${pod.metadata?.uid}`),
  } as unknown as PodContext);
  const add = (uid: string): void =>
    manager.update({
      metadata: { namespace: "ns", name: uid, uid },
      spec: { containers: [{ name: "c", image: uid, imagePullPolicy: "Always" }] },
    });
  diskWatch(time, gates, health);
  agent.changed();
  await manager.start(new AbortController().signal);
  add("first");
  await time.pass(minuteMs);
  t.equal(manager.find("ns", "first")?.status?.phase, "Running");
  return { time, gates, manager, add, ready, readiness };
}

const causes = {
  listPods: /the container runtime has not listed its containers/,
  getPod: /the container runtime has not reported the state of any pod/,
  collectGarbage: /clean-up of the pods' networks and logs has not ended/,
  threads: /file threads have been blocked/,
  "/data": /the disk of \/data has not completed a write/,
  "/runtime": /the disk of \/runtime has not completed a write/,
};

for (const [gate, cause] of Object.entries(causes)) {
  t.test(`a node is not Ready while ${gate} hangs`, async (t) => {
    const { time, gates, add, ready, readiness } = await started(t);
    gates.close(gate);
    add("second");
    await time.pass(3 * minuteMs - 1);
    t.equal(ready()?.status, "True");
    await time.pass(minuteMs);
    t.match(ready(), {
      status: "False",
      reason: "KubeletNotReady",
      message: /^PLEG is not healthy: for more than 3 min/,
    });
    t.match(ready()?.message, cause);
    gates.openAll();
    await time.pass(1_000);
    t.same(readiness, ["True", "False", "True"]);
  });
}

t.test("a node stays Ready while pods wait for a volume, a pull or their own container", async (t) => {
  const { time, gates, manager, add, readiness } = await started(t);
  gates.close("volumes a", "pullImage b", "getPod c");
  for (const uid of ["a", "b"]) add(uid);
  await time.pass(1_000);
  add("c");
  await time.pass(10 * minuteMs);
  t.same(
    ["a", "b", "c"].map((name) => manager.find("ns", name)?.status?.phase === "Running"),
    [false, false, false],
  );
  t.same(readiness, ["True"]);
});

t.test("a node stays Ready if it is slow, or was itself stopped for a while", async (t) => {
  const { time, gates, add, readiness } = await started(t);
  gates.delayMs = 50_000;
  for (let minute = 0; minute < 10; minute += 1) {
    add(`pod-${minute}`);
    await time.pass(minuteMs);
  }
  time.stall(10 * minuteMs);
  await time.pass(minuteMs);
  t.same(readiness, ["True"]);
});

for (const kind of ["livenessProbe", "startupProbe"]) {
  t.test(`the failures of a ${kind} during a stall of the disk stop no container`, async (t) => {
    const time = new FakeClock();
    const gates = new Gates(time);
    const disks = diskWatch(time, gates, new SyncHealth(time, nothing));
    const events: string[] = [];
    const probes = new ProbeManager(systemPlatform, {
      clock: time,
      timers: time,
      disks,
      check: async () => ({ ok: false, failure: "timed out" }),
      changed: nothing,
      failed: (_container, message) => events.push(message),
    });
    await time.pass(1_000);
    gates.close("/data");
    const container = { name: "c", [kind]: { periodSeconds: 1, failureThreshold: 2 } };
    const target = { container, containerId: "id", podIp: "", runtime: gatedRuntime(time, gates) };
    probes.sync([{ ...target, startedAtMs: time.nowMs(), reported: { started: false, ready: false } }]);
    await time.pass(5 * minuteMs);
    gates.openAll();
    await time.pass(5_000);
    t.equal(probes.outcome("id").failed, undefined);
    t.ok(events.some((message) => message.includes("not counted, because the node's disk stalled")));
    await time.pass(minuteMs);
    t.match(probes.outcome("id").failed, /will be restarted/, "those after it do");
  });
}

t.test("a probe whose timeout passes while the kubelet is blocked is inconclusive", async (t) => {
  const probed = async (blockedMs: number) => {
    const time = new FakeClock();
    const connect = ({ signal }: { signal: AbortSignal }) => {
      const socket = Object.assign(new EventEmitter(), { destroy: nothing });
      signal.addEventListener("abort", () => socket.emit("error", new Error("aborted")));
      return socket;
    };
    const platform = { clock: time, timers: time, network: { connect } } as unknown as Platform;
    const runtime = { exec: () => Promise.reject(new Error("not used")) };
    const target = { container: { name: "c" }, containerId: "id", podIp: "192.0.2.2", runtime };
    const result = runProbe(platform, { tcpSocket: { port: 80 } }, target, new AbortController().signal);
    time.stall(blockedMs);
    await time.pass(1_000);
    return result;
  };
  t.same(await probed(0), { ok: false, failure: "timed out after 1 s" });
  t.match(await probed(5 * minuteMs), { ok: false, inconclusive: true });
});

t.test(
  "the check of a real disk leaves no file",
  { skip: process.platform !== "linux" && "needs Linux" },
  async (t) => {
    const [time, folder] = [new FakeClock(), t.testdir()];
    const synced: string[] = [];
    const open: Platform["files"]["open"] = async (...args) => {
      const file = await systemPlatform.files.open(...args);
      return Object.assign(file, {
        datasync: async () => void synced.push((await file.stat()).isFile() ? "file" : "other"),
      });
    };
    const platform = { ...systemPlatform, files: { ...systemPlatform.files, open } };
    const health = new SyncHealth(time, nothing);
    const disks = new DiskWatch(platform, { clock: time, timers: time, health, folders: [folder, folder] });
    t.equal(await disks.hasStalledSince(0), false);
    t.same([synced, await systemPlatform.files.readdir(folder)], [["file"], []]);
  },
);
