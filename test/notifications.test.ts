// Notifications of a local cluster: the setting and its secrets, a real mail server with TLS and a login, and the metric.
import { once } from "node:events";
import { existsSync, globSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { SupervisorClient, supervisorPaths } from "@triarch/supervisor";
import { condaPrograms } from "@triarch/test-support";
import { TestCluster } from "./support/cluster.ts";
import { runProgram, startProgram } from "./support/command.ts";
import { needsKubectl } from "./support/requirements.ts";
import { until } from "./support/until.ts";

const [timeout, patienceMs] = [420_000, 120_000];
const password = "s3cret@word";
const mailpit = await condaPrograms("mailpit");
const skip = (mailpit === undefined && "needs micromamba") || (await needsKubectl());
const ports = { starttls: 19_725, tls: 19_726, plain: 19_727 };

t.setTimeout(timeout);
t.test("notifications", { timeout, skip }, async (t) => {
  const cluster = await TestCluster.create({ runtime: "hollow", basePort: 19_800, masters: 3, workers: 0 });
  t.teardown(() => cluster.destroy());
  const [cert, key, logins] = [cluster.file("mail.crt"), cluster.file("mail.key"), cluster.file("logins")];
  const request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=mail -addext subjectAltName=IP:127.0.0.1".split(" ");
  await runProgram("openssl", [...request, "-out", cert, "-keyout", key]);
  writeFileSync(logins, `ops:${password}\n`);
  const certificate = ["--smtp-tls-cert", cert, "--smtp-tls-key", key];
  for (const [port, flags] of [
    [ports.starttls, [...certificate, "--smtp-require-starttls"]],
    [ports.tls, [...certificate, "--smtp-require-tls"]],
    [ports.plain, ["--smtp-auth-allow-insecure"]],
  ] as const) {
    const server = startProgram(join(mailpit ?? "", "mailpit"), [
      ...`--smtp 127.0.0.1:${port} --listen 127.0.0.1:${port + 10} --disable-version-check --smtp-disable-rdns`.split(
        " ",
      ),
      ...["--smtp-auth-file", logins, "--database", cluster.file(`${port}.db`), ...flags],
    ]);
    t.teardown(() => server.signal("SIGKILL"));
  }
  const subjectsAt = async (port: number) => {
    const response = await fetch(`http://127.0.0.1:${port + 10}/api/v1/messages`);
    return ((await response.json()) as { messages: { Subject: string }[] }).messages.map(({ Subject }) => Subject);
  };
  const mailUrl = (scheme: string, port: number, secret = password) =>
    `${scheme}://ops:${encodeURIComponent(secret)}@127.0.0.1:${port}?to=ops@example.test`;

  const alerts: { status: string; commonLabels: { subject: string } }[] = [];
  let statusCode = 200;
  const webhook = createServer((incoming, response) => {
    void json(incoming).then((body) => {
      if (statusCode === 200) alerts.push(body as (typeof alerts)[number]);
      response.writeHead(statusCode).end();
    });
  });
  await once(webhook.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => void webhook.close());
  const hookUrl = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}/s3cret`;
  const metric = () => cluster.mustKubectl(["get", "--raw", "/metrics/problems"]);
  const hasNotifier = async () => (await cluster.status()).processes.some(({ name }) => name === "notifier");

  process.env["NODE_EXTRA_CA_CERTS"] = cert;
  await cluster.up(["--no-example"]);

  await t.test("without an address, nothing runs", async (t) => {
    t.notOk(await hasNotifier());
    t.match(await cluster.triarch(["notify", "test"]), { exitCode: 2, stderr: /config set notify/ });
    t.match(await cluster.triarch(["config", "set", "notify", "ftp://s3cret@example.test"]), {
      exitCode: 2,
      stderr: /^(?![^]*s3cret)[^]*unknown scheme/,
    });
  });

  await t.test("a wrong password fails, and none is sent without TLS", async (t) => {
    const urls = [mailUrl("smtp", ports.starttls, "wrong"), mailUrl("smtp", ports.plain)];
    await cluster.mustTriarch(["config", "set", "notify", ...urls]);
    t.match(await cluster.triarch(["notify", "test"]), { exitCode: 1, stdout: /Invalid login[^]*STARTTLS/ });
    t.same(await subjectsAt(ports.plain), []);
  });

  await t.test("a test arrives, and the URLs stay secret", async (t) => {
    const set = ["config", "set", "notify", mailUrl("smtp", ports.starttls), mailUrl("smtps", ports.tls), hookUrl];
    await cluster.mustTriarch(set);
    await cluster.mustTriarch(["notify", "test"]);
    for (const port of [ports.starttls, ports.tls]) t.match(await subjectsAt(port), [/^\[triarch \w+\] test from/]);
    t.match(alerts.splice(0), [{ status: "firing" }]);
    t.match(await cluster.mustTriarch(set), "No setting has changed");
    const holders = globSync(join(cluster.dataDir, "**")).filter(
      (file) => statSync(file, { throwIfNoEntry: false })?.isFile() && readFileSync(file).includes("s3cret"),
    );
    t.same(new Set(holders.map((file) => join(file, ".."))), new Set([join(cluster.dataDir, "pki/files")]));
    for (const file of holders) t.equal(statSync(file).mode & 0o077, 0);
  });

  await t.test("a server that is down is told once, also to a receiver that was down", async (t) => {
    statusCode = 503;
    const { members } = await cluster.status();
    const { name, pid } = members.findLast(({ role }) => role === "follower")!;
    const supervisor = new SupervisorClient(supervisorPaths(cluster.dataDir), { platform });
    const { name: server } = (await cluster.status()).processes.find((child) => child.pid === pid)!;
    await supervisor.order("stop", server);
    await until("the mail", patienceMs, async () => (await subjectsAt(ports.tls))[1]);
    t.match((await subjectsAt(ports.tls))[0], `${name} is unreachable`);
    t.match(await metric(), /^triarch_problems\{code="member"\} 1$/m);
    t.match((await cluster.triarch(["status"])).stdout, /warning: the webhook at \S+ fails: HTTP 503/);
    statusCode = 200;
    await supervisor.order("start", server);
    await until("the end", patienceMs, async () => alerts[1]);
    t.same(
      alerts.map(({ status, commonLabels }) => `${status} ${commonLabels.subject}`),
      [`firing machine/${name}`, `resolved machine/${name}`],
    );
    t.ok(existsSync(join(cluster.dataDir, "notifications.json")));
  });

  await t.test("the metric needs a permission, and an empty setting ends the process", async (t) => {
    const asTenant = await cluster.kubectl(["get", "--raw", "/metrics/problems", "--as", "tenant"]);
    t.match(asTenant.stderr, "Forbidden");
    await cluster.mustTriarch(["config", "set", "notify", ""]);
    await until("the notifier to exit", patienceMs, async () => !(await hasNotifier()) || undefined);
  });
});
