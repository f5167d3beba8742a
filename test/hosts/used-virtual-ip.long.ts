// A machine behind a firewall responds to no connection, but its address is not free.
import t from "tap";
import { runCommand } from "@triarch/machine";
import { Lab, needsLab } from "./lab.ts";

const timeout = 300_000;
const families = [
  { iptables: "iptables", prefix: "192.0.2." },
  { iptables: "ip6tables", prefix: "2001:db8:1::" },
];

t.setTimeout(2 * timeout);
for (const { iptables, prefix } of families) {
  await t.test(`a virtual IP in ${prefix}0`, { timeout, skip: await needsLab() }, async (t) => {
    const lab = new Lab();
    t.teardown(() => lab.destroy());
    await lab.addRouter();
    const [s1, other] = [await lab.addHost("s1", `${prefix}11`), await lab.addHost("other", `${prefix}50`)];
    const on = (name: string, command: string) => runCommand("env", [...lab.enter(name), ...command.split(" ")]);
    await on("other", `${iptables} -A INPUT -p tcp -j DROP`);
    const init = ["server", "--cluster-init", "--runtime=hollow", "--virtual-ip"];
    for (const address of [other.address, `${prefix}100`])
      await on("s1", `ip neighbor replace ${address} lladdr 02:00:00:00:00:01 dev eth0 nud stale`);
    t.match(await s1.try(...init, other.address), { exitCode: 2, stderr: /is in use by (\w\w:){5}\w\w/ });
    await t.resolves(s1.start(...init, `${prefix}100`), "an old neighbor entry does not make an address used");
  });
}
