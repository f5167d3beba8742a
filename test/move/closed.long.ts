// What Kubernetes' API server denies with k3s's flags is denied after the guide's move. The source's kubelet is
// triarch's own, and it has no load balancer, so this says nothing about k3s's agent or ServiceLB.
import t from "tap";
import { needsLab } from "@triarch/lab";
import { copy, follow, leave, prepare, restore, stop } from "../docs/move-guide.ts";
import { HostLab } from "../lab/host-lab.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { opened, prepareProbes, probe, type Responses } from "./access-probes.ts";
import { MoveSite, needsMoveSite } from "./move-site.ts";

const timeout = 1_200_000;
const skip = await needs(needsLab(), needsKubectl(), needsMoveSite());

/** An unreachable cluster would deny everything. */
const controls = ["another machine", "a pod", "loopback"].flatMap((network) =>
  ["the administrator: a Secret", "the administrator: a new pod", "a service account: version"].map(
    (request) => `from ${network}, ${request}`,
  ),
);
const failedControls = (responses: Responses) =>
  controls.filter((name) => ![200, 201].includes(responses.get(name) ?? 0));

t.setTimeout(timeout);
t.test("a move opens nothing", { timeout, skip }, async (t) => {
  const flags = ["enable-admission-plugins=NodeRestriction,DenyServiceExternalIPs"];
  const site = await MoveSite.start(await HostLab.of(t), "k3s", flags);
  const [s1, s2] = await Promise.all([site.addMachine(1), site.addMachine(2)]);
  await site.old.run("rm /etc/rancher/k3s/config.yaml");
  await prepareProbes(site.old);
  const before = await probe(site.old.host, s2);
  t.strictSame(failedControls(before), [], "the source serves its users");
  for (const host of [s1, s2]) await follow(host, prepare);
  await follow(site.old.host, stop);

  await follow(s1, copy + restore);
  await site.awaitRows(s1, "hello");
  const after = await probe(s1, s2);
  t.strictSame(failedControls(after), [], "and so does the moved cluster");
  t.strictSame(opened(before, after), [], `none of ${before.size} requests is newly allowed`);
  await follow(s1, leave);

  const omitted = ["anonymous-auth", "enable-admission-plugins"];
  const lines = [...omitted, "NodeRestriction", "DenyServiceExternalIPs"].join("|");
  await s2.run(`sed -i -E '/${lines}/d' /etc/triarch/config.yaml`);
  const drop = omitted.map((name) => `--drop-restriction ${name}`).join(" ");
  await follow(s2, copy + restore.replace("snapshot restore", `$& ${drop}`));
  await site.awaitRows(s2, "hello");
  const found = opened(before, await probe(s2, s1));
  for (const name of ["from another machine, nobody: a Secret", "from a pod, the administrator: an external IP"])
    t.ok(found.includes(name), `a planted omission is found: ${name}`);
});
