// What the kubelet relies on in every runtime.
import { PassThrough, Readable, Writable } from "node:stream";
import { text } from "node:stream/consumers";
import { finished } from "node:stream/promises";
import type { Test } from "tap";
import {
  CommandTimeoutError,
  type ContainerConfig,
  type ContainerStreams,
  type LogOptions,
  type NodeRuntime,
  type SandboxConfig,
} from "@triarch/cri";
import { KernelStats, localImage } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";

const pod = { uid: "uid-1", namespace: "default", name: "one" };
export const sandboxConfig: SandboxConfig = {
  pod,
  attempt: 0,
  hostname: "one",
  hostNetwork: false,
  hostPid: false,
  portMappings: [],
  sysctls: {},
};
const containerConfig: ContainerConfig = {
  name: "main",
  attempt: 0,
  image: localImage,
  command: ["sleep", "1000"],
  env: [],
  mounts: [],
  resources: { cpuShares: 100 },
  annotation: "note",
  security: {
    privileged: false,
    readOnlyRootFilesystem: false,
    supplementalGroups: [],
    addCapabilities: [],
    dropCapabilities: [],
    noNewPrivileges: false,
  },
  stdin: false,
  tty: false,
};

export async function checkRuntimeContract(t: Test, runtime: NodeRuntime): Promise<void> {
  const stop = new AbortController();
  t.teardown(() => stop.abort());
  const changed = new Set<string>();
  runtime.subscribe((uid) => changed.add(uid), stop.signal);
  const newest = async () => (await runtime.getPod(pod.uid))?.containers[0];
  const fingerprint = async () => (await runtime.listPods())[0]?.fingerprint;

  t.match(await runtime.version(), /^\d+\./);
  t.equal((await runtime.imageInfo(localImage))?.id, await runtime.imageId(localImage));
  await t.rejects(runtime.createSandbox(sandboxConfig), /no podCIDR/);
  runtime.setPodCidr("10.99.8.0/24");
  const sandbox = await runtime.createSandbox(sandboxConfig);
  t.match(sandbox, { pod, attempt: 0, ready: true, ip: /^10\.99\.8\./ });

  const first = await runtime.createContainer(sandbox, containerConfig);
  t.match(await newest(), { id: first, sandboxId: sandbox.id, annotation: "note", state: { kind: "created" } });
  const before = await fingerprint();
  await runtime.startContainer(first);
  t.match(await newest(), { state: { kind: "running" }, resources: { cpuShares: 100 } });
  t.not(await fingerprint(), before);
  await waitFor(() => changed.has(pod.uid) || undefined, { what: "a change is reported" });
  const resources = { cpuShares: 200, cpuQuotaMicros: 50_000, memoryLimitBytes: 32 * 1024 * 1024 };
  await runtime.updateContainer(first, resources);
  t.same((await newest())?.resources, resources);
  await runtime.stopContainer(first, 0);
  await runtime.stopContainer(first, 0);
  t.match(await newest(), { state: { kind: "exited" } }, "stopping is idempotent");
  const second = await runtime.createContainer(sandbox, { ...containerConfig, attempt: 1 });
  t.match((await runtime.getPod(pod.uid))?.containers, [{ id: second }, { id: first }], "the newest comes first");

  await runtime.collectGarbage();
  t.same((await runtime.getPod(pod.uid))?.sandboxes, [sandbox], "collection leaves a live sandbox alone");
  await runtime.removeSandbox(sandbox.id);
  await runtime.removeSandbox(sandbox.id);
  t.equal((await runtime.getPod(pod.uid))?.containers.length, 2, "exited containers outlive their sandbox");
  for (const id of [first, second, second]) await runtime.removeContainer(id);
  await t.rejects(runtime.startContainer(first));

  const host = await runtime.createSandbox({ ...sandboxConfig, hostNetwork: true });
  t.same([host.ready, host.ip], [true, undefined], "host networking needs no address");
  await runtime.removeSandbox(host.id);
  t.same([await runtime.getPod(pod.uid), await runtime.listPods(), await runtime.usage()], [undefined, [], []]);
}

/** What a runtime that is not simulated must also do: logs, commands, streams, ports, usage and signals. */
export async function checkProcessContract(t: Test, runtime: NodeRuntime): Promise<void> {
  runtime.setPodCidr("10.99.8.0/24");
  const sandbox = await runtime.createSandbox(sandboxConfig);
  const script = `trap 'exit 7' USR1; echo one; sleep 0.1; echo two >&2; httpd -p 127.0.0.1:8080 -h /etc
    while :; do read -t 1 line && echo "got $line"; done`;
  const config = { ...containerConfig, command: ["sh", "-c", script], stdin: true, stopSignal: "SIGUSR1" };
  const id = await runtime.createContainer(sandbox, config);
  await runtime.startContainer(id);
  const logs = async (options: Partial<LogOptions> = {}) =>
    text(await runtime.logs(id, { follow: false, timestamps: false, ...options }));
  const followed = logs({ follow: true });
  await waitFor(async () => (await logs()) === "one\ntwo\n" || undefined, { what: "both lines are logged" });
  t.same([await logs({ tailLines: 1 }), await logs({ stream: "stdout" })], ["two\n", "one\n"]);
  t.match(await logs({ timestamps: true }), /^\d{4}-\S+ one\n/);

  t.same(await runtime.exec(id, ["sh", "-c", "echo out; exit 3"], 30_000), { exitCode: 3, output: "out\n" });
  await t.rejects(runtime.exec(id, ["sleep", "100"], 500), CommandTimeoutError);
  const piped = streamsWith(Readable.from([Buffer.alloc(3_000_000, "x")]));
  const end = await runtime.runCommand(id, { command: ["sh", "-c", "cat; echo err >&2; exit 4"], tty: false }, piped);
  // The output has been handed to the streams, which may still be writing it.
  await Promise.all([finished(piped.stdout.end()), finished(piped.stderr.end())]);
  t.same([end, piped.written.stdout.length, piped.written.stderr], [{ exitCode: 4 }, 3_000_000, "err\n"]);
  const terminal = streamsWith(new PassThrough());
  const sized = 'until [ "$(stty size 2>/dev/null)" = "30 100" ]; do sleep 0.1; done; echo sized';
  await runtime.runCommand(id, { command: ["sh", "-c", sized], tty: true }, terminal);
  await finished(terminal.stdout.end());
  t.equal(terminal.written.stdout, "sized\r\n");

  const [typed, detach] = [new PassThrough(), new AbortController()];
  const attachment = streamsWith(typed, detach.signal);
  const attached = runtime.attach(id, attachment);
  await waitFor(
    () => {
      typed.write("ping\n");
      return attachment.written.stdout.includes("got ping") || undefined;
    },
    { what: "the container echoes" },
  );
  detach.abort();
  await attached;

  const get = async (port: number): Promise<string> => {
    const connection = await runtime.connect(sandbox.id, port, new AbortController().signal);
    connection.write("GET /group HTTP/1.0\r\n\r\n");
    return text(connection);
  };
  t.match(await get(8080), "root:x:0:");
  await t.rejects(get(8081), /refused/i);
  const [usage] = await runtime.usage();
  t.ok(usage?.id === id && usage.workingSetBytes > 0 && usage.cpuNanos > 0, "usage is measured");
  const kernel = new KernelStats({ platform });
  const [{ pid } = { pid: 0 }] = (await runtime.processes?.()) ?? [];
  const { cpuSeconds = 0, rssBytes = 0 } = kernel.cgroup(kernel.containerCgroup(pid, id) ?? new Map());
  t.ok(cpuSeconds > 0 && rssBytes > 0, "its process leads to its cgroup");
  t.ok(
    kernel.interfaces(pid).some(({ name }) => name === "eth0"),
    "and to the pod's network",
  );

  await runtime.stopContainer(id, 30);
  t.match(
    (await runtime.getPod(pod.uid))?.containers[0]?.state,
    { exitCode: 7, reason: "Error" },
    "its own stop signal",
  );
  t.equal(await followed, await logs(), "a follower ends with the container, and has everything");
  // By id, because Docker drops one of several tags even from an image in use.
  t.equal(await runtime.removeImage((await runtime.imageId(localImage)) ?? ""), false, "an image in use stays");
  await runtime.removeContainer(id);
  await runtime.removeSandbox(sandbox.id);
  await t.rejects(runtime.connect(sandbox.id, 8080, new AbortController().signal), "a removed sandbox has no ports");
  t.same(await runtime.listPods(), []);
}

function streamsWith(stdin: Readable, signal = new AbortController().signal) {
  const written = { stdout: "", stderr: "" };
  const sink = (name: keyof typeof written): Writable =>
    new Writable({
      write(chunk: Buffer, _encoding, done) {
        written[name] += chunk.toString();
        setImmediate(done);
      },
    });
  const onResize: ContainerStreams["onResize"] = (handler) => handler({ width: 100, height: 30 });
  return { written, stdin, stdout: sink("stdout"), stderr: sink("stderr"), signal, onResize };
}
