// Hosts in network namespaces whose addresses change.
import t from "tap";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { Lab } from "./lab.ts";
import { configMaps, formCluster, healthy, runPod } from "./servers.ts";
import { patienceMs } from "./test-host.ts";

const options = { timeout: 900_000, skip: process.getuid?.() === 0 ? await needsKubectl() : "namespaces need root" };

t.setTimeout(options.timeout);
t.test("hosts follow their addresses", options, async (t) => {
  const lab = new Lab();
  t.teardown(() => lab.destroy());
  await lab.addRouter();
  const add = (name: string, n: number) => lab.addHost(name, `192.0.2.${n}`);
  const [s1, s2, s3, agent] = [await add("s1", 11), await add("s2", 12), await add("s3", 13), await add("a1", 14)];
  const servers = [s1, s2, s3];
  await formCluster(servers, () => ["--runtime", "hollow"]);
  await agent.start(
    "agent",
    "--join",
    s1.address,
    "--token",
    await s1.triarch("token", "create"),
    "--runtime",
    "hollow",
  );
  await s1.kubectl("create", "configmap", "kept");
  const ids = (await healthy(s1, 3)).members.map(({ id }) => id).sort();
  const endpoints = (...addresses: string[]) =>
    until("the endpoints of the API", patienceMs, async () => {
      const path = "jsonpath={.endpoints[*].addresses[0]}";
      const found = (await s1.kubectl("get", "endpointslice", "kubernetes", "-o", path)).split(" ").sort().join();
      if (found !== addresses.join()) throw new Error(found);
      return true;
    });

  await t.test("a running server and a running agent", async (t) => {
    await lab.readdress(s2, "192.0.2.22");
    await lab.readdress(agent, "192.0.2.24");
    await endpoints("192.0.2.11", "192.0.2.13", "192.0.2.22");
    await healthy(s2, 3);
    await runPod(s2, "moved");
    t.match(await s2.kubectl("get", "node", "a1", "-o", "jsonpath={.status.addresses}"), "192.0.2.24");
    await t.resolves(s2.kubectl("logs", "moved"));
  });

  await t.test("all at once, with one new address as a hint", async (t) => {
    await Promise.all([...servers, agent].map((host) => host.crash()));
    for (const [i, host] of [...servers, agent].entries()) await lab.readdress(host, `192.0.2.${31 + i}`);
    const hint = ["--join", "192.0.2.31"];
    await Promise.all([
      s1.start("server"),
      s2.start("server", ...hint),
      s3.start("server", ...hint),
      agent.start("agent", ...hint),
    ]);
    await endpoints("192.0.2.31", "192.0.2.32", "192.0.2.33");
    t.same((await healthy(s3, 3)).members.map(({ id }) => id).sort(), ids, "the members are the same");
    t.same(await configMaps(s3), ["kept"]);
    await runPod(s3, "all-moved");
    await t.resolves(s3.kubectl("logs", "all-moved"));
  });
});
