// The built page in Chromium, against one API server. `console.long.ts` has the operations, on three servers.
import { readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import t from "tap";
import type { Event, Pod } from "@triarch/apimachinery";
import { seededRng, systemClock } from "@triarch/base";
import { kubeClientFromFile, resourceRefs } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { startTestApiServer } from "../../apps/triarch/src/testing/index.ts";
import { top } from "../support/cluster.ts";
import { go, inspect, launchBrowser, needsChromium, openPage, startConsole } from "./browser.ts";

const timeout = 300_000;

t.setTimeout(timeout);
t.test("every view loads, and a table follows the API", { timeout, skip: needsChromium }, async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const server = cleanup.adopt(await startTestApiServer(), (started) => started.stop());
  const parts = { clock: systemClock, rng: seededRng(1), userAgent: "test" };
  const client = cleanup.adopt(await kubeClientFromFile(server.kubeconfigFile, parts, { platform }), (opened) =>
    opened.close(),
  );
  const running = await startConsole(["--kubeconfig", server.kubeconfigFile], tmpdir());
  cleanup.defer(async () => void (await running.stop()));
  const browser = cleanup.adopt(await launchBrowser(), (launched) => launched.close());
  const { page, seen } = await openPage(browser, running.link);

  const views = [
    ["Overview", "The cluster is serving."],
    ["Forecast", "this needs an administrator's access"],
    ["Drills", "kill the Raft leader"],
    ["Backups", "this needs an administrator's access"],
    ["Hosts", "No host has reported yet."],
    ["Workloads", "No node has joined yet."],
    ["Pods", "There are no pods here."],
  ] as const;
  for (const [view, text] of views) {
    await go(page, view);
    await page.getByText(text).waitFor();
  }
  const spec = { containers: [{ name: "web", image: "web" }] };
  await client.create<Pod>(resourceRefs.pods, { metadata: { namespace: "default", name: "web" }, spec });
  await page.getByRole("row", { name: /web.*Pending/ }).waitFor();

  const name = `${"long".repeat(15)}.`.repeat(3) + "pod";
  const initContainers = [{ name: "migrate", image: "web" }];
  const metadata = { namespace: "default", name };
  await client.create<Pod>(resourceRefs.pods, { metadata, spec: { ...spec, initContainers } });
  await page.getByRole("button", { name }).waitFor();
  const age = await page.getByRole("columnheader", { name: "Age" }).boundingBox();
  t.ok(
    age !== null && age.x + age.width <= (page.viewportSize()?.width ?? 0),
    "a long name leaves room for all columns",
  );
  await page.getByRole("button", { name }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("cell", { name: "migrate (init)" }).waitFor();
  for (const pod of ["web", name]) {
    const involvedObject = { kind: "Pod", namespace: "default", name: pod };
    const event = { metadata: { ...metadata, name: pod }, involvedObject, reason: "Noted", message: `about ${pod}` };
    await client.create<Event>(resourceRefs.events, event);
  }
  const conditions = [
    { type: "PodScheduled", status: "False", reason: "Unschedulable", message: "<b>no node</b> fits" },
  ];
  await client.patch(resourceRefs.pods, metadata, { status: { conditions } }, { type: "merge", subresource: "status" });
  await dialog.getByText("<b>no node</b> fits").waitFor();
  await dialog.getByText(`about ${name}`).waitFor();
  t.equal(await dialog.getByText("about web").count(), 0, "the dialog has only its pod's events");
  t.same([await inspect(page, "one-server"), seen.errors, seen.loads], [[], [], 1]);
  const size = gzipSync(await readFile(join(top, "dist/console-page.js"))).length;
  t.ok(size <= 300_000, `the script has ${size} bytes when compressed`);
});
