// Two servers and an agent in network namespaces that have only IPv6 addresses.
import t from "tap";
import { hasCommand } from "@triarch/machine";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { top } from "../support/cluster.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { Lab } from "./lab.ts";
import { patienceMs } from "./test-host.ts";

const timeout = 230_000;
const canIsolate = process.getuid?.() === 0 && (await hasCommand("ip"));

t.setTimeout(timeout);
t.test("IPv6-only hosts", { timeout, skip: canIsolate ? await needsKubectl() : "needs root and ip" }, async (t) => {
  const lab = new Lab();
  t.teardown(() => lab.destroy());
  await lab.addRouter();
  const add = (name: string, address: string) => lab.addHost(name, address, triarchProgram(top));
  const first = await add("s1", "2001:db8:1::11");
  const second = await add("s2", "2001:db8:2::12");
  const agent = await add("a1", "2001:db8:2::13");
  const networks = ["--cluster-cidr", "fd21:10::/56", "--service-cidr", "fd21:20::/112"];
  await first.start("server", "--cluster-init", "--runtime", "hollow", ...networks);
  const token = await first.triarch("token", "create", "--role", "server");
  const joining = ["--join", `https://[${first.address}]:6443`, "--runtime", "hollow", "--token"];
  await second.start("server", ...joining, token);
  await agent.start("agent", ...joining, await first.triarch("token", "create"));

  const addresses = 'jsonpath={.items[*].status.addresses[?(@.type=="InternalIP")].address}';
  t.equal(await second.kubectl("get", "nodes", "-o", addresses), agent.address);
  const fields = "jsonpath={.addressType} {.endpoints[*].addresses[0]}";
  const slice = await until("both endpoints", patienceMs, async () => {
    const text = await second.kubectl("get", "endpointslice", "kubernetes", "-o", fields);
    return text.includes(second.address) ? text : undefined;
  });
  t.equal(slice, `IPv6 ${first.address} ${second.address}`);
  t.equal((await second.try("status")).exitCode, 0);
});
