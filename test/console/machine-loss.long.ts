// The console shows the forecast, runs the drill `machine-loss`, and draws for how long each workload was affected.
import t from "tap";
import { TestCluster } from "../support/cluster.ts";
import { confirm, go, inspect, launchBrowser, needsChromium, openPage, startConsole } from "./browser.ts";

const timeout = 400_000;

t.setTimeout(timeout);
t.test("the timeline of a lost machine", { timeout, skip: needsChromium }, async (t) => {
  const cluster = await TestCluster.create({ runtime: "hollow", basePort: 19_400 });
  t.teardown(() => cluster.destroy());
  await cluster.up(["--no-example", "--node-failover=10s"]);
  const { link, stop } = await startConsole(["--data-dir", cluster.dataDir], cluster.dataDir);
  t.teardown(stop);
  const browser = await launchBrowser();
  t.teardown(() => browser.close());
  const { page, seen } = await openPage(browser, link);

  await cluster.mustKubectl(["create", "deployment", "web", "--image=web"]);
  await cluster.mustKubectl(["run", "bare", "--image=web"]);
  await cluster.mustKubectl(["rollout", "status", "deployment/web"]);
  await cluster.mustKubectl(["wait", "--for=condition=Ready", "pod/bare"]);
  await go(page, "Forecast");
  await page
    .getByRole("row", { name: /^web / })
    .getByText(/down for up to \d+ s/)
    .waitFor();
  await page.getByText("waits for the machine").click();
  await page.getByText("no controller replaces it").waitFor();
  t.same(await inspect(page, "forecast"), []);

  await go(page, "Drills");
  await page.getByRole("button", { name: "Run: machine-loss" }).click();
  await confirm(page, "machine-loss");
  await page.locator(".job").filter({ hasText: "It passed." }).waitFor({ timeout });
  for (const workload of ["Deployment", "StatefulSet"])
    t.equal(await page.locator(".lane").filter({ hasText: workload }).locator(".fault").count(), 1, workload);
  t.same([await inspect(page, "machine-loss"), seen.errors], [[], []]);
});
