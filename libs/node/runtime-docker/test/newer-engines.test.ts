// What newer engines and cgroup v2 need, on recorded responses and fixture directories.
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { mock } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import type Docker from "dockerode";
import t from "tap";
import { exitReasonOf } from "@triarch/cri";
import { handle, serveGrpc } from "@triarch/grpc";
import { killAsGroup, requireLocalProcess } from "../src/container-process.ts";
import { engineFeatures, requireEnforceable } from "../src/engine-info.ts";
import { Engine } from "../src/engine.ts";
import { imageFolderOf, listPlugins } from "../src/image-folder.ts";
import { ImageDigests, pullImage } from "../src/images.ts";
import { withinHostLimits } from "../src/restricted-host.ts";

function engineWith(pulls: PassThrough[]): Engine {
  const image = { Id: "sha256:1", RepoDigests: ["other@sha256:a", "host:5000/app@sha256:b"] };
  const docker = { pull: async () => pulls.shift(), getImage: () => ({ inspect: async () => image }) };
  return new Engine(docker as unknown as Docker);
}

t.test("a limit that the engine would drop is rejected", async (t) => {
  const info = { MemoryLimit: false, CpuCfsQuota: true };
  t.throws(() => requireEnforceable(info, { memoryLimitBytes: 1 }), /cannot enforce a memory limit/);
  t.throws(() => requireEnforceable({ CpuCfsQuota: false }, { cpuQuotaMicros: 1 }), /cannot enforce a cpu limit/);
  t.doesNotThrow(() => requireEnforceable(info, { cpuShares: 2, cpuQuotaMicros: 1 }));
});

t.test("containerd says where the images of its store are", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), "containerd-"));
  t.teardown(() => rm(folder, { recursive: true }));
  const Address = join(folder, "containerd.sock");
  const plugins = [
    { type: "io.containerd.content.v1", id: "content", exports: { root: "/big/content" } },
    { type: "io.containerd.snapshotter.v1", id: "native", exports: { root: "/big/native" } },
    { type: "io.containerd.snapshotter.v1", id: "overlayfs", exports: { root: "/big/overlayfs" } },
  ];
  const server = await serveGrpc(Address, [handle(listPlugins, () => ({ plugins }))]);
  const DriverStatus = [["driver-type", "io.containerd.snapshotter.v1"]];
  const info = { DockerRootDir: "/data", Driver: "overlayfs", DriverStatus, Containerd: { Address } };
  t.equal(await imageFolderOf(info), "/big/overlayfs");
  t.equal(await imageFolderOf({ ...info, Driver: "stargz" }), "/big/content");
  t.equal(await imageFolderOf({ ...info, DriverStatus: [["Backing Filesystem", "extfs"]] }), "/data");
  await server.close();
  await t.rejects(imageFolderOf(info), /does not say where it keeps images/);
});

t.test("an engine has CDI if it names the folders for it, and a handler for each runtime", (t) => {
  const hasCdi = (CDISpecDirs?: string[]) => engineFeatures({ ...(CDISpecDirs && { CDISpecDirs }) }, true).cdiDevices;
  t.same([hasCdi(), hasCdi([]), hasCdi(["/etc/cdi"])], [false, false, true]);
  const { handlers = [] } = engineFeatures({ Runtimes: { runc: {}, nvidia: {} } }, true);
  t.same(
    handlers.map(({ name }) => name),
    ["", "nvidia", "runc"],
  );
  t.end();
});

t.test("an engine that is rootless or elsewhere is rejected", async (t) => {
  t.throws(() => engineFeatures({ SecurityOptions: ["name=rootless"] }, true), /rootless/);
  await t.rejects(requireLocalProcess("a".repeat(64), process.pid), /not on this machine/);
});

t.test("OOM kills", async (t) => {
  const root = t.testdir({ "docker-1.scope": { "memory.oom.group": "0" } });
  await killAsGroup("0::/docker-1.scope\n", root);
  t.equal(await readFile(join(root, "docker-1.scope/memory.oom.group"), "utf8"), "1");
  t.same(
    [0, 1, 137].map((code) => exitReasonOf(code, true)),
    ["Completed", "Error", "OOMKilled"],
  );
});

t.test("the limit on open files is as high as the host allows", (t) => {
  const ulimits = (openFilesMax: number): unknown =>
    withinHostLimits({}, { missingCapabilities: [], oomScoreAdjust: 0, devices: () => [], openFilesMax }, true).Ulimits;
  t.match([ulimits(2 ** 30), ulimits(4096)], [[{ Soft: 1_048_576 }], [{ Soft: 4096, Hard: 4096 }]]);
  t.end();
});

t.test("imageID is the digest in the container's repository", async (t) => {
  t.equal(await new ImageDigests(engineWith([])).of("sha256:1", "host:5000/app:1"), "host:5000/app@sha256:b");
});

t.test("a pull waits while another progresses, and fails on errorDetail", async (t) => {
  const [queued, active] = [new PassThrough(), new PassThrough()];
  const engine = engineWith([queued, active]);
  const timers = mock.method(globalThis, "setTimeout");
  const pulls = [pullImage(engine, "queued", {}), pullImage(engine, "active", {})];
  await turn();
  const refreshes = timers.mock.calls
    .slice(-2)
    .flatMap(({ result }) => (result ? [mock.method(result, "refresh")] : []));
  timers.mock.restore();
  active.end('{"status":"Downloading"}\n');
  await pulls[1];
  t.same(
    refreshes.map((refresh) => refresh.mock.callCount()),
    [1, 1],
  );
  queued.end('{"errorDetail":{"message":"denied"}}\n');
  await t.rejects(Promise.all(pulls), /denied/);
});
