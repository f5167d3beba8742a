// An agent in the site of every server, where no server can see its advertised address. Every host routes that address
// into the tunnel, so the agent's word for it is not enough.
import t from "tap";
import { needsLab } from "@triarch/lab";
import { patienceMs } from "../hosts/test-host.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { HostLab } from "./host-lab.ts";
import { dataDir } from "./lab-host.ts";
import { device, peerKeysOf, publicKeyOf, startWireGuardGo, wireGuardShape } from "./wireguard.ts";

const timeout = 900_000;
const skip = await needs(needsLab(), needsKubectl());
const claimed = "203.0.113.53";

t.setTimeout(timeout);
t.test("an agent's address needs an administrator's word", { timeout, skip }, async (t) => {
  const lab = await HostLab.of(t);
  const s1 = await lab.addHost("s1", "192.0.2.11", wireGuardShape);
  const a1 = await lab.addHost("a1", "192.0.2.12", wireGuardShape);
  for (const host of [s1, a1]) await host.run(startWireGuardGo);
  await s1.run(
    `triarch service install server --cluster-init --worker --pod-routing wireguard --zone a --advertise-address 203.0.113.1 --private-address ${s1.address} --tls-san ${s1.address}`,
  );
  const token = await s1.triarch("token", "create", "--role", "agent");
  await a1.run(
    `triarch service install agent --join ${s1.url} --token ${token} --zone a --advertise-address ${claimed} --private-address ${a1.address}`,
  );

  const remedy = await until("the problem", patienceMs, async () => {
    const { stdout } = await s1.try("status");
    const command = /no server has seen a1 at 203\.0\.113\.53.*`(kubectl annotate [^`]+)`/.exec(stdout)?.[1];
    if (command === undefined) throw new Error(stdout);
    return command;
  });
  t.notMatch(await s1.run(`ip route get ${claimed} || true`), device, "it attracts no traffic");
  t.notOk((await peerKeysOf(s1)).includes(await publicKeyOf(a1)), "it is no peer");
  const byAgent = await a1.machine.attempt(`KUBECONFIG=${dataDir}/config/a1-kubelet.kubeconfig ${remedy}`);
  t.match(byAgent.stderr, /forbidden/i, "the agent cannot confirm itself");

  await s1.run(`KUBECONFIG=${dataDir}/kubeconfig ${remedy}`);
  const isPeer = async () => (await peerKeysOf(s1)).includes(await publicKeyOf(a1)) || undefined;
  await until("the tunnel", patienceMs, isPeer);
  await until(
    "a status without problems",
    patienceMs,
    async () => !/^!/m.test((await s1.try("status")).stdout) || undefined,
  );
  t.match(await s1.run(`ip route get ${claimed}`), device);

  // An agent that joined under 0.6.0 has a published address and no annotation.
  await s1.kubectl("annotate", "host", "a1", "triarch.dev/confirmed-address-");
  const before = await publicKeyOf(a1);
  await a1.triarch("certs", "rotate");
  const isRotated = async () => ((await publicKeyOf(a1)) !== before && (await isPeer())) || undefined;
  await t.resolves(until("a new key", patienceMs, isRotated), "a published address needs no confirmation again");
});
