// The arm64 package under qemu-user: a server, a snapshot and a restore. An x86-64 server then restores that snapshot.
import { existsSync } from "node:fs";
import { mkdir, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { hasCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { TestHost } from "../hosts/test-host.ts";
import { must } from "../support/cluster.ts";
import { startProgram } from "../support/command.ts";
import { needsKubectl } from "../support/requirements.ts";
import { buildPackages } from "./build-packages.ts";
import { run } from "./run.ts";

const timeout = 3_600_000;
/** Under emulation, a start alone can take minutes. */
const stepTimeoutMs = 900_000;
const libraries = "/usr/aarch64-linux-gnu";
const hasLibraries = ["libstdc++.so.6", "libatomic.so.1"].every((name) => existsSync(join(libraries, "lib", name)));
const canEmulate = process.arch === "x64" && hasLibraries && (await hasCommand("qemu-aarch64", { platform }));
const skip = canEmulate
  ? await needsKubectl()
  : "needs x86-64, qemu-user, libstdc++6-arm64-cross and libatomic1-arm64-cross";

/**
 * Puts a script that runs the package's Node under qemu in its place, so that the machine needs no binfmt handler. A
 * preloaded file makes that script the `execPath`, from which the supervisor starts its processes.
 */
async function emulateNode(bin: string): Promise<void> {
  await rename(join(bin, "node"), join(bin, "node-arm64"));
  await writeFile(join(bin, "exec-path.cjs"), "process.execPath = `${__dirname}/node`;\n");
  const script = `#!/bin/sh
bin=$(dirname "$0")
exec qemu-aarch64 -L ${libraries} "$bin/node-arm64" --require "$bin/exec-path.cjs" "$@"
`;
  await writeFile(join(bin, "node"), script, { mode: 0o755 });
}

t.setTimeout(timeout);
t.test("the arm64 package", { timeout, skip }, async (t) => {
  const arm = await TestHost.create({ name: "s1", address: "127.0.164.1" });
  const x64 = await TestHost.create({ name: "s1", address: "127.0.164.2" });
  await using resources = new AsyncDisposableStack();
  for (const host of [arm, x64]) resources.defer(() => host.destroy());

  const [tarball = ""] = await buildPackages(join(arm.folder, "release"), "--format=tar", "--arch=arm64");
  const prefix = join(arm.folder, "usr");
  await mkdir(prefix);
  await run("tar", ["-xzf", tarball, "--strip-components=1", "-C", prefix]);
  await emulateNode(join(prefix, "lib/triarch/bin"));
  const env = { TRIARCH_DATA_DIR: arm.dataDir, XDG_CACHE_HOME: join(arm.folder, "compile-cache") };
  const launch = (...args: string[]) => startProgram(join(prefix, "bin/triarch"), args, { env });
  const triarch = async (...args: string[]): Promise<string> => {
    const command = launch(...args);
    const exitCode = await command.ended(stepTimeoutMs);
    return must(`triarch ${args.join(" ")}`, { exitCode, stdout: command.output(), stderr: "" });
  };
  const whileServing = async (flags: readonly string[], work: () => Promise<void>): Promise<void> => {
    const server = launch("server", ...flags);
    try {
      await server.waitForOutput(" is ready", stepTimeoutMs);
      await work();
    } finally {
      server.signal("SIGTERM");
      t.equal(await server.ended(stepTimeoutMs), 0, "the server stops cleanly");
    }
  };
  const platformOf = async (host: TestHost): Promise<string> =>
    (JSON.parse(await host.kubectl("get", "--raw", "/version")) as { platform: string }).platform;
  const objectsOf = (host: TestHost): Promise<string> =>
    host.kubectl("get", "configmaps,secrets", "--selector=test=arm64", "-o", "json");
  const create = async (host: TestHost, name: string): Promise<void> => {
    const metadata = { name, labels: { test: "arm64" } };
    const bytes = Buffer.from(Array.from({ length: 100_000 }, (_, index) => index % 256)).toString("base64");
    const items = [
      { apiVersion: "v1", kind: "ConfigMap", metadata, data: { text: "zwölf 十二" }, binaryData: { bytes } },
      { apiVersion: "v1", kind: "Secret", metadata, data: { bytes } },
    ];
    const file = join(host.folder, "objects.json");
    await writeFile(file, JSON.stringify({ apiVersion: "v1", kind: "List", items }));
    await host.kubectl("create", "--validate=false", "-f", file);
  };
  /** A restore gives every object a new resourceVersion. */
  const withoutVersions = (json: string): unknown =>
    JSON.parse(json, (key, value: unknown) => (key === "resourceVersion" ? undefined : value));

  const [key, bundle] = [join(arm.folder, "key"), join(arm.folder, "bundle.age")];
  let saved: unknown;
  await whileServing(["--cluster-init", ...arm.onLoopback], async () => {
    t.equal(await platformOf(arm), "linux/arm64");
    await create(arm, "before");
    saved = withoutVersions(await objectsOf(arm));
    t.has(saved, { items: [{ kind: "ConfigMap" }, { kind: "Secret" }] });
    await triarch("snapshot", "keygen", key);
    await triarch("snapshot", "save", bundle, "--bundle", "--key-file", key);
    await create(arm, "after");
  });

  await triarch("snapshot", "restore", bundle, "--key-file", key);
  await whileServing([], async () => {
    t.strictSame(withoutVersions(await objectsOf(arm)), saved, "restored on arm64");
  });

  await x64.triarch("snapshot", "restore", bundle, "--key-file", key, "--advertise-address", x64.address);
  await x64.start("server", "--bind-address", x64.address);
  t.equal(await platformOf(x64), "linux/amd64");
  t.strictSame(withoutVersions(await objectsOf(x64)), saved, "restored on x86-64");
  await t.resolves(create(x64, "after"), "which takes writes");
});
