// The console with an administrator's kubeconfig of three servers in zones, as from another machine.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { formCluster } from "../hosts/servers.ts";
import { TestHost } from "../hosts/test-host.ts";
import { needsKubectl } from "../support/requirements.ts";
import { confirm, go, inspect, launchBrowser, needsChromium, openPage, startConsole, untilJob } from "./browser.ts";

const timeout = 500_000;

t.setTimeout(timeout);
t.test("the console on another machine", { timeout, skip: needsChromium || (await needsKubectl()) }, async (t) => {
  const create = (number: number) => TestHost.create({ name: `s${number}`, address: `127.0.98.${number}` });
  const [s1, s2, s3] = await Promise.all([create(1), create(2), create(3)]);
  const cleanup = new AsyncDisposableStack();
  t.teardown(() => cleanup.disposeAsync());
  for (const server of [s1, s2, s3]) cleanup.defer(() => server.destroy());
  await formCluster([s1, s2, s3], (server) => [...server.onLoopback, "--zone", `zone-${server.name}`]);
  const kubeconfig = join(s1.folder, "remote");
  await writeFile(kubeconfig, await s1.triarch("kubeconfig"));
  const running = cleanup.adopt(
    await startConsole(["--kubeconfig", kubeconfig], s1.folder),
    async ({ stop }) => void (await stop()),
  );
  const { page, seen } = await openPage(
    cleanup.adopt(await launchBrowser(), (browser) => browser.close()),
    running.link,
  );
  const headline = (text: string) => page.getByRole("heading", { level: 1, name: text }).waitFor();

  await headline("is healthy and tolerates 1 more server failure");
  await page.getByRole("list", { name: "Servers in zone zone-s3" }).getByText("s3", { exact: true }).waitFor();
  await page.getByText("scheduler", { exact: true }).waitFor();
  t.same(await inspect(page, "zones"), []);
  await page
    .getByRole("button", { name: /^Make leader/ })
    .first()
    .click();
  t.match(await confirm(page), `--kubeconfig ${kubeconfig}`);
  await untilJob(page, "leads.");

  await go(page, "Hosts");
  await s1.triarch("secrets-encryption", "rotate");
  await page
    .locator(".operation")
    .filter({ hasText: /Rotation of secrets.*complete/ })
    .waitFor();
  t.same(await inspect(page, "rotation"), []);

  await go(page, "Backups");
  await page.getByLabel("Namespace", { exact: true }).fill("default");
  await page.getByRole("button", { name: "Preview" }).click();
  await t.resolves(page.getByText("the backups are files on the servers").waitFor(), "they are listed, but not read");

  await go(page, "Overview");
  await s1.crash();
  await headline("tolerates no further server failure");
  await s2.crash();
  await headline("The quorum is lost");
  t.same(await page.locator(".next-step p, .next-step code").allInnerTexts(), [
    "On s1, s2, once they are powered and connected:",
    "systemctl restart triarch-server",
    "Only if the data of s1, s2 is gone for good, on s3:",
    "triarch recover",
  ]);
  await Promise.all([s1.start("server"), s2.start("server")]);
  await headline("tolerates 1 more server failure");
  t.same([seen.loads, seen.errors], [1, []]);
});
