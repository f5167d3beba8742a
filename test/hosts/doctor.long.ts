// `doctor --cluster` on two servers and two agents in two subnets, with one fault of the network at a time.
import t from "tap";
import type { Check } from "@triarch/host";
import { LightLab } from "@triarch/lab";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { addHost } from "./light-host.ts";
import { patienceMs } from "./test-host.ts";

const timeout = 600_000;
const skip = await needs(needsKubectl(), needsContainers());

t.setTimeout(timeout);
t.test("doctor --cluster", { timeout, skip }, async (t) => {
  const lab = await LightLab.create();
  t.teardown(() => lab.destroy());
  const [s1, s2] = [await addHost(lab, "s1", "192.0.2.11"), await addHost(lab, "s2", "198.51.100.12")];
  const [a1, a2] = [await addHost(lab, "a1", "192.0.2.21"), await addHost(lab, "a2", "198.51.100.22")];
  const noUpstream = ["--resolv-conf", "/dev/null"];
  await s1.start("server", "--cluster-init", ...noUpstream);
  const join = [
    "--join",
    "https://192.0.2.11:6443",
    "--token",
    await s1.triarch("token", "create", "--role", "server"),
  ];
  await Promise.all([
    s2.start("server", ...join, ...noUpstream),
    ...[a1, a2].map((host) => host.start("agent", ...join, ...noUpstream)),
  ]);
  const diagnose = async (): Promise<readonly Check[]> => {
    const { stdout, stderr } = await s1.try("doctor", "--cluster", "-o", "json");
    if (stdout === "") throw new Error(stderr);
    return (JSON.parse(stdout) as { checks: Check[] }).checks;
  };
  const problems = (checks: readonly Check[]): string[] =>
    checks
      .filter(({ name, result }) => result !== "ok" && name !== "backups")
      .map(({ name, detail }) => `${name}: ${detail}`)
      .sort();
  const on = (host: string, script: string) => (host === "router" ? lab.router : lab.machine(host)).run(script);
  const withFault = async (host: string, rule: string): Promise<string[]> => {
    await on(host, `iptables -t raw -I PREROUTING ${rule} -j DROP`);
    const found = problems(await diagnose());
    await on(host, `iptables -t raw -D PREROUTING ${rule} -j DROP`);
    return found;
  };

  const healthy = await diagnose();
  t.same(problems(healthy), []);
  t.match(
    healthy.find(({ name }) => name === "backups"),
    { result: "warning", detail: /recovery key/ },
  );
  t.equal(
    healthy.filter(({ name }) => name.includes(" to ")).length,
    4 * 3 + 2,
    "every pair in both directions, and each node to itself",
  );
  t.match(await on("a1", "ip route"), /10\.244\.\d+\.0\/24 via 246\.51\.100\.22 dev triarch-vx/);
  const acrossSubnets = ["a1 to a2", "a2 to a1", "s1 to a2", "s2 to a1"];
  t.same(
    await withFault("router", "-p udp --dport 8472"),
    acrossSubnets.map((pair) => `${pair}: pods are unreachable`),
  );
  t.same(
    await withFault("router", "-p udp -m length --length 1400:65535"),
    acrossSubnets.map((pair) => `${pair}: large packets from pods are lost`),
  );
  await on("a2", "iptables -t raw -I PREROUTING -p udp --dport 53 -j DROP");
  t.same(await withFault("a1", "-s 198.51.100.12 -p tcp --dport 10250"), [
    "a2 DNS: a pod cannot resolve the kubernetes Service",
    "s2 to a1: cannot connect to 10250/tcp",
  ]);
  await until("the removal of the test pods", patienceMs, async () =>
    (await s1.kubectl("get", "namespaces")).includes("triarch-doctor") ? undefined : true,
  );
});
