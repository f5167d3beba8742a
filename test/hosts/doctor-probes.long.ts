// `doctor` on two servers with a router between them: the other server's connections, and the path's MTU.
import t from "tap";
import type { Diagnosis } from "@triarch/admin";
import { LightLab } from "@triarch/lab";
import { addHost } from "./light-host.ts";
import { needsNamespaces } from "../support/requirements.ts";

const timeout = 300_000;

t.setTimeout(timeout);
t.test("the probes of doctor", { timeout, skip: await needsNamespaces() }, async (t) => {
  const lab = await LightLab.create();
  t.teardown(() => lab.destroy());
  const [s1, s2] = [await addHost(lab, "s1", "192.0.2.11"), await addHost(lab, "s2", "198.51.100.12")];
  await s1.start("server", "--cluster-init", "--runtime", "hollow");
  const token = await s1.triarch("token", "create", "--role", "server");
  await s2.start("server", "--join", "https://192.0.2.11:6443", "--token", token, "--runtime", "hollow");
  const filter = (where: typeof lab.router, hook: string, rules: string) =>
    where.run(
      'echo "$1" | nft -f -',
      `flush ruleset; table inet site { chain c { type filter hook ${hook} priority 0; ${rules}; }; }`,
    );
  const doctor = async (...flags: string[]): Promise<string> => (await s2.try("doctor", ...flags)).stdout;

  await filter(lab.machine("s2").network, "input", "policy drop; meta mark != 7 accept");
  const healthy = await doctor();
  t.comment("%s", healthy);
  t.match(healthy, /^inbound ports +ok +s1 connected to 6443/m);
  t.match(healthy, /^nftables table site +ok/m, "although its rule is not understood");
  t.match(healthy, /^198\.51\.100\.12 +eth0 +6444\/tcp +connected +triarch supervisor$/m);

  await filter(lab.router, "forward", "tcp dport 2379 drop");
  const { checks, reachable } = JSON.parse(await doctor("-o", "json")) as Diagnosis;
  t.equal(checks.find(({ name }) => name === "inbound ports")?.detail, "s1 cannot connect to 2379/tcp");
  t.equal(reachable?.addresses[0]?.ports.find(({ port }) => port === 2379)?.state, "blocked");

  for (const direction of ["saddr", "daddr"]) {
    await filter(lab.router, "forward", `ip ${direction} 192.0.2.11 ip length > 1400 drop`);
    t.match(await doctor(), /^server s1 +failed .*MTU black hole; set the MTU/m, direction);
  }
  await filter(lab.router, "forward", "tcp dport 6444 drop");
  t.match(await doctor(), /^server s1 +failed .*port 6444 is open/m);
});
