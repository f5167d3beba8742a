// Executes docs/guides/moving-a-cluster.md in the lab, from Kubernetes' own control plane on kine and on etcd, and compares
// each verdict of the check with what happens. With TRIARCH_TRAEFIK_CHART, the folder of Traefik's Helm chart, the old
// cluster also has Traefik as k3s installs it.
import t from "tap";
import { needsLab } from "@triarch/lab";
import { healthy } from "../hosts/servers.ts";
import { patienceMs } from "../hosts/test-host.ts";
import { HostLab } from "../lab/host-lab.ts";
import { expectVerdicts, plant, readVerdicts } from "../move/verdicts.ts";
import { MoveSite, needsMoveSite } from "../move/move-site.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { copy, follow, join, leave, orFindings, prepare, prove, release, restore, stop, token } from "./move-guide.ts";

const timeout = 2_400_000;
const skip = await needs(needsLab(), needsKubectl(), needsMoveSite());

t.setTimeout(2 * timeout);
t.test("from one k3s server on SQLite to three servers", { timeout, skip }, async (t) => {
  const site = await MoveSite.start(await HostLab.of(t), "k3s");
  const { old } = site;
  await plant(site);
  const [s1, s2, s3] = await Promise.all([site.addMachine(1), site.addMachine(2), site.addMachine(3)]);
  const accountToken = await old.kubectl("-n", "shop", "create", "token", "default");
  const addresses = ["get", "services", "-n", "shop", "-o", "jsonpath={..clusterIP} {..nodePort}"];
  const before = {
    addresses: await old.kubectl(...addresses),
    pods: await old.kubectl("-n", "shop", "get", "pods", "-o", "name"),
  };

  await t.test("a rehearsal beside the running original", { timeout }, async (t) => {
    await follow(s3, prepare + copy + restore.replace("snapshot restore", "$& --copy"));
    await s3.kubectl("wait", "node/old", "--for=condition=Ready", "--timeout=120s");
    const describe = () => s3.kubectl("-n", "shop", "describe", "pods", "-l", "app=web");
    await until(
      "the pods to be held",
      patienceMs,
      async () => (await describe()).includes("shop is held") || undefined,
    );
    t.equal(await s3.run("docker ps --all --quiet"), "", "no container has started");
    await follow(s3, release, { NAMESPACE: "shop" });
    await site.awaitRows(s3, "hello");
    t.pass("the released namespace serves the rows");
    await site.awaitRows(old.host, "hello");
    t.equal(await old.kubectl("-n", "shop", "get", "pods", "-o", "name"), before.pods, "the original is untouched");
    await follow(s3, leave.replace("triarch down", "$& --delete-data --delete-volumes"));
    t.match(await s3.run("ls /var/lib/rancher/k3s/storage/*"), "pg", "triarch deletes no adopted directory");
  });

  t.comment("%s", await follow(s1, prepare + "cat /etc/triarch/config.yaml"));
  const verdicts = await readVerdicts(s1, "--kubeconfig", "/root/old/old.kubeconfig");
  await follow(old.host, stop);
  t.comment("%s", await follow(s1, copy + restore));
  t.match(await s1.run("ls /root/old/server/db"), "state.db-wal", "the database had a log");
  await site.awaitRows(s1, "hello");
  const TOKEN = await follow(s1, token);
  for (const host of [s2, s3]) await follow(host, join, { TOKEN: TOKEN.split("\n")[0] ?? "", ADDRESS: s1.address });
  await healthy(s1, 3);

  t.equal(await s1.kubectl(...addresses), before.addresses, "cluster IPs and node ports stay");
  const oldKubeconfig = ["--kubeconfig", "/root/old/old.kubeconfig", "--server", s2.url];
  t.match(await s1.kubectl(...oldKubeconfig, "auth", "whoami"), "system:admin", "the old kubeconfig works");
  const asAccount = [
    "--kubeconfig=/dev/null",
    "--server",
    s3.url,
    "--insecure-skip-tls-verify",
    "--token",
    accountToken,
  ];
  t.match(
    await s1.kubectl(...asAccount, "auth", "whoami"),
    "system:serviceaccount:shop:default",
    "and so does a token",
  );
  await t.test("every verdict holds", { timeout }, (t) => expectVerdicts(t, s1, verdicts));
  await t.test("the built-in components have taken over", { timeout }, (t) => site.expectBuiltIns(t, s1));
  await s1.run("helm upgrade shop /srv/move/shop -n shop --set greeting=upgraded --wait", {
    KUBECONFIG: "/var/lib/triarch/kubeconfig",
  });
  await site.awaitRows(s1, "upgraded");
  t.match(await s1.kubectl("-n", "kube-system", "delete", "helmchart/shop", "--timeout=30s"), "deleted");
  t.match(await follow(s1, prove), /^leader-kill: passed/m);
  await site.awaitRows(s1, "upgraded");

  await s1.kubectl("delete", "namespace/shop", "--timeout=180s");
  t.match(await s1.run("ls /var/lib/rancher/k3s/storage/*"), "pg", "the volume outlasts its claim");
  for (const host of [s3, s2, s1]) await follow(host, leave);
  await old.host.run("systemctl enable --now k3s");
  await site.awaitRows(old.host, "hello");
  t.pass("the way back is open");
});

t.test("from kubeadm on etcd, on the same machine", { timeout, skip }, async (t) => {
  const site = await MoveSite.start(await HostLab.of(t), "kubeadm");
  const { host, kubeconfig } = site.old;
  await host.run(
    "/opt/etcd/bin/etcdctl snapshot save /root/snapshot.db; systemctl disable --now kubeadm; k3s-killall.sh",
  );
  const verdicts = await readVerdicts(host, "/root/snapshot.db");
  await host.run(
    orFindings("mkdir -p /etc/triarch; triarch move check /root/snapshot.db -o config > /etc/triarch/config.yaml"),
  );
  const flags = restore.replace(/server\/db\S+ --pki-dir .* \\/, "/root/snapshot.db --pki-dir /etc/kubernetes/pki \\");
  t.comment("%s", await follow(host, flags));
  await site.awaitRows(host, "hello");
  t.match(await host.kubectl("--kubeconfig", kubeconfig, "auth", "whoami"), "kubernetes-super-admin");
  await t.test("every verdict holds", { timeout }, (t) => expectVerdicts(t, host, verdicts));
  await healthy(host, 1);
});
