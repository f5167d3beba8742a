// The Go tests of this folder, in each mode, from the checkout and from an installed package.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { installPackage, runAsUser } from "../install/install-package.ts";
import { buildTests, checkPassed, envtestAssets, needsGo, runTests, scratchFolder } from "./go-suites.ts";

const cwd = import.meta.dirname;
const timeout = 5_000_000;
const controllers = ["--controllers", "--nodes", "2"];
/** The tests' clients opt out of these faults, but would not survive a failover. */
const threeServers = ["--faults", "conflict,unknown-outcome,expired-watch"];

t.setTimeout(timeout);
t.test("envtest starts, stops and restarts triarch", { skip: needsGo, timeout }, async (t) => {
  const scratch = await scratchFolder(t);
  const program = await buildTests(cwd, ".", join(scratch, "lifecycle.test"));
  const check = async (tests: string, mode: string, assets: string): Promise<void> =>
    checkPassed(t, await runTests(program, { assets, cwd, args: ["-test.run", tests] }), `${tests}: ${mode}`);

  const plain = await envtestAssets(scratch);
  await check("Lifecycle", "one server", plain);
  t.match(await readFile(join(plain, "triarch.log"), "utf8"), /Z envtest\[\d+\] .*--no-such-flag is not supported/);
  await check("Lifecycle", "three servers", await envtestAssets(scratch, threeServers));
  await check("Controllers", "one server", await envtestAssets(scratch, controllers));

  const triarch = await installPackage(join(scratch, "install"));
  const command = [`XDG_CACHE_HOME=${scratch}`, triarch, "envtest", ...controllers, ...threeServers];
  await check("Controllers", "three servers, installed", (await runAsUser(scratch, ...command)).trimEnd());
});
