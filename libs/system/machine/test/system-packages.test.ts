// Other distributions, imitated with folders, scripts on PATH and a socket of the test's own.
import { once } from "node:events";
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import t, { type Test } from "tap";
import {
  findCniPluginDir,
  findStaticBusybox,
  installCommand,
  installPackages,
  startDockerEngine,
  workerPackages,
} from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";

/** Puts scripts first on PATH. @returns their folder, and a function that lists their calls */
function fakePrograms(t: Test, scripts: Readonly<Record<string, string>>) {
  const folder = t.testdir({ calls: "" });
  for (const [name, script] of Object.entries(scripts)) {
    writeFileSync(join(folder, name), `#!/bin/sh\necho "${name} $*" >>'${folder}/calls'\n${script}\n`);
    chmodSync(join(folder, name), 0o755);
  }
  const before = process.env;
  process.env = { ...before, PATH: `${folder}:${before["PATH"] ?? ""}` };
  t.teardown(() => void (process.env = before));
  return { folder, calls: () => readFileSync(join(folder, "calls"), "utf8").trim().split("\n") };
}

function elf(...segmentTypes: number[]): Buffer {
  const file = Buffer.alloc(64 + 56 * segmentTypes.length);
  file.write("\x7fELF\x02\x01", "latin1");
  file.writeBigUInt64LE(64n, 32);
  file.writeUInt16LE(56, 54);
  file.writeUInt16LE(segmentTypes.length, 56);
  segmentTypes.forEach((type, i) => file.writeUInt32LE(type, 64 + 56 * i));
  return file;
}

t.test("only a static busybox counts", async (t) => {
  const folder = t.testdir({
    dynamic: elf(6, 3, 1),
    static: elf(1, 2),
    cut: elf(1, 1).subarray(0, 100),
    script: "#!/bin/sh",
  });
  const unusable = [process.execPath, ...["absent", "dynamic", "cut", "script"].map((name) => join(folder, name))];
  t.equal(await findStaticBusybox({ candidates: unusable, platform }), undefined);
  t.equal(
    await findStaticBusybox({ candidates: [...unusable, join(folder, "static")], platform }),
    join(folder, "static"),
  );
});

t.test("the CNI plugins are found where the distribution has them", async (t) => {
  const folder = t.testdir({ lib: {}, libexec: { bridge: "" } });
  t.equal(
    findCniPluginDir({ candidates: [join(folder, "lib"), join(folder, "libexec")], platform }),
    join(folder, "libexec"),
  );
});

t.test("the remedy uses the machine's package manager", async (t) => {
  const wanted = workerPackages.filter(({ name }) => ["iproute2", "containernetworking-plugins"].includes(name));
  t.match(
    await installCommand(wanted, async (name) => name === "dnf"),
    /^dnf install iproute containernetworking-plugins +# release 10 .*\/opt\/cni\/bin$/,
  );
  t.equal(await installCommand(wanted, async () => true), "apt-get install iproute2 containernetworking-plugins");
});

t.test("Docker is installed with the companions that the release has", async (t) => {
  const { calls } = fakePrograms(t, { "apt-get": "", "apt-cache": '[ "$2" = docker-cli ] && echo "Package: $2"' });
  await installPackages(workerPackages.filter(({ name }) => name === "docker.io"));
  t.equal(calls().at(-1), "apt-get install -y --no-install-recommends docker.io docker-cli");
});

t.test("an engine that has a unit is started through systemd", async (t) => {
  const { folder, calls } = fakePrograms(t, { systemctl: "echo loaded", dockerd: "exit 1" });
  const engine = createServer((_, response) => response.end('{"Version":"26.1.5"}'));
  const socket = `/tmp/triarch-engine-${process.pid}.sock`;
  await once(engine.listen(socket), "listening");
  t.teardown(() => engine.close().closeAllConnections());
  process.env["DOCKER_HOST"] = `unix://${socket}`;
  t.equal(await startDockerEngine(folder), "26.1.5");
  t.same(calls().slice(1), ["systemctl start docker.service"]);
});
