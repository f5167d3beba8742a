// A host that starts removes the packet filters of a drill whose holder was killed.
import t from "tap";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { TestHost } from "../hosts/test-host.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { needsNamespaces } from "../support/requirements.ts";

const address = "192.0.2.1";
const options = { timeout: 120_000, skip: await needsNamespaces() };
if (!options.skip) enterOwnNetwork([address]);

const left = `*mangle
-N TRI_DRILL
-A TRI_DRILL ! -i lo -j DROP
-I PREROUTING -j TRI_DRILL
COMMIT
*filter
-I INPUT ! -i lo -m comment --comment triarch-drill -j DROP
-I INPUT -p tcp --dport 23 -j DROP
COMMIT
`;

t.setTimeout(options.timeout);
t.test("a server heals what a killed drill has left", options, async (t) => {
  await runCommand("iptables-restore", ["--noflush"], { input: left, platform });
  const host = await TestHost.create({ name: "s1", address });
  t.teardown(() => host.destroy());
  await host.start("server", "--cluster-init", ...host.onLoopback, "--allow-faults");
  const rules = await runCommand("iptables-save", [], { platform });
  t.notMatch(rules, /TRI_DRILL|triarch-drill/);
  t.match(rules, "--dport 23 -j DROP", "the operator's rule stays");
});
