// What an installed package must do, by whichever route it was installed.
import { copyFile, readdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import { TestCluster, top } from "../support/cluster.ts";
import { needsKubectl } from "../support/requirements.ts";
import { installPackage, runAsUser, type InstallRoute } from "./install-package.ts";

const basePort = 19_400;
const timeout = 1_500_000;
const skip = await needsKubectl();

export function testInstall(route: InstallRoute): void {
  t.test(`${route.global ? "global" : "local"} install from ${route.source}`, { skip, timeout }, async (t) => {
    const cluster = await TestCluster.create({ runtime: "hollow", basePort });
    t.teardown(() => cluster.destroy());
    const folder = cluster.file("install");
    const command = await installPackage(folder, route);
    const triarch = (line: string) => runAsUser(cluster.folder, command, ...line.split(" "), "--data-dir", "data");
    const shape = `--runtime hollow --workers 1 --base-port ${basePort}`;

    await triarch(`up --detach ${shape}`);
    t.equal((await cluster.status()).members.length, 3);
    t.hasStrict(JSON.parse(await triarch("drill run leader-kill -o json")), { passed: true });
    await cluster.mustKubectl(["create", "configmap", "before"]);
    await triarch("snapshot save saved.db");
    await cluster.mustKubectl(["create", "configmap", "after"]);
    await triarch("down");
    await triarch(`snapshot restore saved.db ${shape}`);
    await triarch("up --detach");
    t.equal(
      await cluster.mustKubectl(["get", "configmap", "before", "after", "--ignore-not-found", "-o", "name"]),
      "configmap/before\n",
    );
    await triarch("down");
    if (!route.global) await checkLibrary(t, folder);
  });
}

async function checkLibrary(t: Test, folder: string): Promise<void> {
  const files = await readdir(join(folder, "node_modules/triarch"), { recursive: true });
  t.strictSame(
    files.filter((file) => /(^|\/)test\/|(?<!\.d)\.ts$/.test(file)),
    [],
    "no tests and no sources",
  );
  await symlink(join(top, "node_modules/@types"), join(folder, "node_modules/@types"));
  for (const name of ["example.mjs", "typed.mts"])
    await copyFile(join(top, "examples/testing/api-server.mjs"), join(folder, name));
  t.equal(await runAsUser(folder, "node", "example.mjs"), "namespace/demo created\n");
  const tsc = [
    process.execPath,
    join(top, "node_modules/typescript/bin/tsc"),
    "--noEmit",
    "--strict",
    "--skipLibCheck",
  ];
  t.equal(
    await runAsUser(folder, ...tsc, "--types", "node", "--module", "nodenext", "typed.mts"),
    "",
    "the example is well typed",
  );
}
