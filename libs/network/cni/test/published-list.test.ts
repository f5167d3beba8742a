import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { builtInList, builtInListFile, PodNetwork, publishBuiltInList } from "@triarch/cni";

const own = (mtu: number | undefined) =>
  builtInList({ podCidrs: ["10.97.5.0/24"], bridgeName: "cni0", dataDir: "/data", mtu, hasHostPorts: true });

t.test("entries of others keep their positions when ours change", async (t) => {
  const folder = t.testdir();
  const file = join(folder, builtInListFile);
  const [bridge, portmap] = (await publishBuiltInList(folder, own(undefined))).plugins;
  const [before, after] = [{ type: "tuning" }, { type: "mesh", level: 1 }];
  const edited = JSON.stringify({ plugins: [bridge, before, portmap, after], name: "triarch", cniVersion: "0.4.0" });
  await writeFile(file, edited);
  await publishBuiltInList(folder, own(undefined));
  t.equal(await readFile(file, "utf8"), edited, "a current file is not written");

  const expected = [own(1400).plugins[0], before, portmap, after];
  t.strictSame((await publishBuiltInList(folder, own(1400))).plugins, expected);
  t.has(JSON.parse(await readFile(file, "utf8")), { plugins: expected });

  await writeFile(file, edited.slice(0, 50));
  await t.rejects(publishBuiltInList(folder, own(1400)), /invalid CNI configuration .*; correct or delete it/);
  t.equal(await readFile(file, "utf8"), edited.slice(0, 50), "a half-written file is left to its writer");
});

t.test("a third-party network needs its configuration, and each plugin in one of the folders", async (t) => {
  const folder = t.testdir({ system: { loopback: "" }, provider: {}, "net.d": {} });
  const [system, provider, confDir] = [join(folder, "system"), join(folder, "provider"), join(folder, "net.d")];
  const options = { stateDir: folder, pluginDir: `${system},${provider}` };
  const network = new PodNetwork({ ...options, confDir });
  t.equal(await new PodNetwork(options).problem(), undefined);
  t.match(await new PodNetwork({ ...options, confDir: join(folder, "absent") }).problem(), /^no CNI configuration/);
  await publishBuiltInList(confDir, own(1400));
  t.match(await network.problem(), /^no CNI configuration/, "the built-in list is no provider's");
  await writeFile(join(confDir, "10-other.conf"), JSON.stringify({ cniVersion: "0.4.0", name: "n", type: "other" }));
  t.match(await network.problem(), `the CNI plugin other is not in ${system}, ${provider};`);
  await writeFile(join(provider, "other"), "");
  t.equal(await network.problem(), undefined);
});
