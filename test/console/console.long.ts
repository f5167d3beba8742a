// The console in Chromium, against three servers.
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import type { Deployment, Pod } from "@triarch/apimachinery";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { must, TestCluster, top } from "../support/cluster.ts";
import { needs, needsEtcdctl, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { confirm, go, inspect, launchBrowser, needsChromium, openPage, patienceMs } from "./browser.ts";
import { sendDirectly, startConsole, untilJob } from "./browser.ts";

const timeout = 500_000;
const hostile = `<img src=x onerror="document.title='run'">`;
const passwords = ["swordfish", "marlinspike"];

t.setTimeout(timeout);
t.test("the console", { timeout, skip: needsChromium || (await needs(needsKubectl(), needsEtcdctl())) }, async (t) => {
  const cluster = await TestCluster.create({ runtime: "hollow", basePort: 30_200 });
  const cleanup = new AsyncDisposableStack();
  t.teardown(() => cleanup.disposeAsync());
  cleanup.defer(() => cluster.destroy());
  const [browser] = await Promise.all([launchBrowser(), cluster.up(["--timing", "fast"])]);
  cleanup.defer(() => browser.close());
  const kubectl = (...args: string[]) => cluster.mustKubectl(args);
  const inShop = (...args: string[]) => kubectl("--namespace", "shop", ...args);
  await cluster.mustTriarch(["snapshot", "schedule", "--continuous"]);
  await kubectl("create", "namespace", "shop");
  await inShop("create", "deployment", "web", "--image=web", "--replicas=2");
  await inShop("create", "secret", "generic", "login", `--from-literal=password=${passwords[0]}`);
  const admin = await startConsole(["--data-dir", cluster.dataDir], cluster.folder);
  cleanup.defer(async () => void (await admin.stop()));
  const { page, seen } = await openPage(browser, admin.link);
  const headline = (text: string | RegExp) => page.getByRole("heading", { level: 1, name: text }).waitFor();
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  const leader = async () =>
    await page
      .getByRole("listitem", { name: /, leader$/ })
      .locator("strong")
      .innerText();
  const healthy = "The cluster is healthy and tolerates 1 more server failure.";

  await t.test("the overview shows the cluster, and moves its leader", async (t) => {
    await headline(healthy);
    t.notMatch(page.url(), "link=", "the link leaves the address bar");
    const { members } = await cluster.status();
    t.equal(await leader(), members.find(({ role }) => role === "leader")?.name);
    const follower = members.find(({ role }) => role === "follower")?.name;
    await button(`Make leader: ${follower}`).focus();
    await page.keyboard.press("Enter");
    t.equal(await confirm(page), `triarch move-leader ${follower} --data-dir ${cluster.dataDir}`);
    await page.getByRole("listitem", { name: `${follower}, leader` }).waitFor();
    await button("Dismiss").click();
    await page.getByRole("img", { name: /^Requests over time, now [1-9]/ }).waitFor();
    t.equal(await page.getByText("scheduler", { exact: true }).count(), 1);
    t.same(await inspect(page, "overview"), []);
  });

  await t.test("a link works once", async (t) => {
    const second = await openPage(browser, admin.link);
    await second.page.getByRole("heading", { name: "This browser is not signed in" }).waitFor();
    t.same(second.seen.frames, []);
    await second.page.close();
  });

  await t.test("workloads are scaled and drained", async (t) => {
    await go(page, "Workloads", "Rollouts");
    await button("Scale: web").click();
    await page.getByLabel("Replicas").fill("0");
    t.ok(await button("Confirm").isDisabled(), "deleting every pod needs a confirmation");
    await page.getByLabel("Replicas").fill("3");
    t.match(await confirm(page), "kubectl scale deployments/web --namespace shop --replicas 3");
    await page.getByRole("row", { name: /web.*Complete.*3\/3/ }).waitFor();
    t.same(await inspect(page, "rollouts"), []);
    await go(page, "Nodes");
    const drain = { type: "start", action: { kind: "drain", node: "w1" }, confirmation: "" };
    t.match(await sendDirectly(page, drain), { problem: { code: "notConfirmed" } });
    await button("Drain: w1").click();
    await confirm(page, "w1");
    await untilJob(page, "w1 is drained.");
    await page.getByRole("row", { name: /w1.*Cordoned.*0 pods/ }).waitFor();
    t.same(await inspect(page, "nodes"), []);
    await page.getByRole("searchbox").fill("ready cordoned");
    await button("Drain: w2").waitFor({ state: "detached" });
    t.equal(await button("Drain: w1").count(), 1, "a search matches the status");
    await go(page, "Forecast");
    await page.getByText(/affect no workload in this table:.* machine w1/).waitFor();
    await go(page, "Workloads");
    await button("Uncordon: w1").click();
    await confirm(page);
    await untilJob(page, "w1 is schedulable.");
    t.equal(await kubectl("get", "node", "w1", "-o", "jsonpath={.spec.unschedulable}"), "");
    await button("Dismiss").click();
  });

  await t.test("a drain names the budget that it waits for, in view of a scrolled page", async (t) => {
    await inShop("rollout", "status", "deployment/web");
    await inShop("create", "poddisruptionbudget", "keep-web", "--selector=app=web", "--min-available=3");
    await page.setViewportSize({ width: 1280, height: 260 });
    await button("Drain: w2").click();
    await confirm(page, "w2");
    await untilJob(page, "The disruption budget keep-web needs 3 healthy pods");
    for (const top of ["scrollY", "document.body.scrollHeight"]) {
      await page.evaluate(`scrollTo({ top: ${top} })`);
      const { y = -1 } = (await page.locator(".job").first().boundingBox()) ?? {};
      t.ok(y >= 0 && y < 260, `the job is at ${y}`);
    }
    await page.setViewportSize({ width: 1280, height: 800 });
    await button("Stop").click();
    await untilJob(page, "Stopped");
    await button("Dismiss").click();
    await inShop("delete", "poddisruptionbudget", "keep-web");
    await kubectl("uncordon", "w2");
  });

  await t.test("a hostile label and a hostile event stay text", async (t) => {
    // The API rejects such a label, so it is written to the store.
    await kubectl("run", "hostile", "--image=web");
    await kubectl("wait", "--for=condition=Ready", "pod/hostile");
    const pod = await cluster.get<Pod>("pod", "hostile");
    const stored = { ...pod, metadata: { ...pod.metadata, resourceVersion: undefined, labels: { note: hostile } } };
    must("put", await cluster.etcdctl(["put", "/registry/pods/default/hostile", JSON.stringify(stored)]));
    const involvedObject = { kind: "Pod", namespace: "default", name: "hostile" };
    const event = { apiVersion: "v1", kind: "Event", metadata: { name: "hostile" }, involvedObject, message: hostile };
    await writeFile(cluster.file("event.json"), JSON.stringify({ ...event, type: "Warning", reason: "Hostile" }));
    await kubectl("create", "-f", cluster.file("event.json"));
    await go(page, "Events");
    await page.getByRole("cell", { name: hostile }).waitFor();
    t.same(await inspect(page, "events"), []);
    await go(page, "Pods");
    await button("hostile").waitFor();
    t.same(await inspect(page, "pods"), []);
    await page.getByRole("searchbox").fill("onerror");
    await page.getByRole("button", { name: /^web-/ }).first().waitFor({ state: "detached" });
    await button("hostile").click();
    t.same(await page.getByRole("list", { name: "Labels" }).getByRole("listitem").allInnerTexts(), [`note=${hostile}`]);
    t.equal(await page.getByRole("group", { name: "Log" }).textContent(), await kubectl("logs", "hostile"));
    t.same([await page.locator("main img").count(), await page.title()], [0, "Workloads · triarch"]);
    t.same(await inspect(page, "pod"), []);
    await page.keyboard.press("Escape");
    // The API rejects every update of a pod with that label, so it would hold up a later drain.
    await kubectl("label", "pod", "hostile", "note-");
    await page.getByRole("dialog").waitFor({ state: "detached" });
    await kubectl("delete", "pod", "hostile", "--wait=false");
  });

  await t.test("a leader-kill drill is drawn while it runs, and the leader changes", async (t) => {
    await go(page, "Overview");
    const before = await leader();
    await go(page, "Drills");
    await button("Run: leader-kill").click();
    await page.getByLabel("to confirm").fill("leader");
    t.ok(await button("Confirm").isDisabled());
    await confirm(page, "leader-kill");
    await page
      .getByRole("list", { name: `Timeline of ${before}` })
      .getByText("kill")
      .waitFor();
    t.equal(await button("Download report").count(), 0, "the drill is still running");
    await untilJob(page, "It passed.");
    const [, after] = /, then (\w+)/.exec(await page.getByRole("row", { name: /^leader / }).innerText()) ?? [];
    t.ok(after !== undefined && after !== before, `from ${before} to ${after}`);
    t.equal(
      await page
        .getByRole("list", { name: `Timeline of ${after}` })
        .getByText("leader", { exact: true })
        .count(),
      1,
    );
    const [download] = await Promise.all([page.waitForEvent("download"), button("Download report").click()]);
    t.match(await readFile(await download.path(), "utf8"), "<h1>Drill report</h1>");
    await page.getByRole("heading", { name: "History of leader-kill" }).waitFor();
    await button("Dismiss").click();
    t.same(await inspect(page, "drills"), []);
    await go(page, "Overview");
    await headline(healthy);
    t.equal(await leader(), after);
  });

  await t.test("a drill that is stopped removes its fault", async (t) => {
    await go(page, "Drills");
    await button("Run: follower-hang").click();
    await confirm(page, "follower-hang");
    await page.locator(".lane .fault").getByText("hang").waitFor();
    await button("Stop").click();
    await untilJob(page, "Stopped");
    t.same(
      (await cluster.status()).members.filter(({ role }) => role === "unreachable"),
      [],
    );
    await page.getByRole("region", { name: "Drill follower-hang" }).getByText("stopped", { exact: true }).waitFor();
    t.equal(await page.getByText(/^failed$/i).count(), 0, "it has no second verdict");
    await button("Dismiss").click();
  });

  await t.test("a drill that is skipped has not failed", async (t) => {
    await button("Run: worker-replace").click();
    await confirm(page, "worker-replace");
    await untilJob(page, /^Skipped.*needs a NodePool/);
    await page.getByRole("region", { name: "Drill worker-replace" }).getByText("skipped").first().waitFor();
    t.equal(await page.getByText(/^failed$/i).count(), 0);
    await button("Dismiss").click();
  });

  await t.test("a deleted namespace is restored from a point in time", async (t) => {
    await inShop("patch", "secret", "login", "-p", JSON.stringify({ stringData: { password: passwords[1] } }));
    const time = new Date().toISOString();
    const shared = { storageClassName: "", accessModes: ["ReadWriteMany"] };
    const size = { storage: "1Gi" };
    const items = [
      {
        apiVersion: "v1",
        kind: "PersistentVolume",
        metadata: { name: "files" },
        spec: { ...shared, capacity: size, hostPath: { path: cluster.file("files") } },
      },
      {
        apiVersion: "v1",
        kind: "PersistentVolumeClaim",
        metadata: { name: "files" },
        spec: { ...shared, resources: { requests: size } },
      },
    ];
    await writeFile(cluster.file("volume.json"), JSON.stringify({ apiVersion: "v1", kind: "List", items }));
    await inShop("create", "-f", cluster.file("volume.json"));
    await inShop("wait", "--for=jsonpath={.status.phase}=Bound", "pvc/files");
    const timeWithClaim = new Date().toISOString();
    const browserTime = new Date(Date.parse(time) + 5.5 * 3_600_000).toISOString().replace("T", " ").replace("Z", "");
    await kubectl("delete", "namespace", "shop");
    await kubectl("delete", "persistentvolume", "files");
    await go(page, "Backups", "Object history");
    await page.getByLabel("Resource").fill("secret");
    await page.getByLabel("Name", { exact: true }).fill("login");
    await until("the deletion to be archived", patienceMs, async () => {
      await button("Show history").click();
      await page.locator(".result .command").waitFor();
      return (await page.getByRole("cell", { name: "deleted" }).count()) > 0 || undefined;
    });
    t.same(await inspect(page, "history"), []);
    const rotated = await page
      .getByRole("row", { name: /changed.*\.data\.password/ })
      .getByRole("cell")
      .nth(1)
      .innerText();
    await go(page, "Compare");
    await page.getByLabel("From").fill(String(Number(rotated) - 1));
    await page.getByLabel("To", { exact: true }).fill(time);
    await button("Compare").click();
    t.match(
      await page.getByRole("row", { name: /secrets\/login/ }).innerText(),
      `.data.password: "(hidden)" → "(hidden)"`,
    );
    t.same(await inspect(page, "compare"), []);
    const compare = async (): Promise<string> => {
      await button("Compare").click();
      return page.locator(".result").locator(".command code, .notice").innerText();
    };
    await page.getByLabel("From").fill("latest");
    const [, ...words] = (await compare()).split(" ");
    t.match(words.join(" "), new RegExp(`--from-revision \\d+ --to-time ${time}`));
    t.match(
      await cluster.triarch(words.slice(0, words.indexOf("--data-dir"))),
      { exitCode: 0 },
      "the command is valid",
    );
    const slider = page.getByRole("slider", { name: "Point in time" });
    await slider.press("Home");
    const picked = new Date(Number(await slider.inputValue()) * 1_000).toISOString();
    t.match(await compare(), `--from-time ${picked}`, "a picked time is the same instant in the console's zone");
    await page.getByLabel("Namespace").fill("shpo");
    t.match(await compare(), "neither point has the namespace shpo");
    await page.getByLabel("From").fill("2020-01-01 00:00");
    t.match(await compare(), /enter its revision, \d+$/);

    await go(page, "Restore a namespace");
    await page.getByLabel("Namespace", { exact: true }).fill("shop");
    await page.getByLabel("As it was at").fill(browserTime);
    t.equal(await button("Restore shop").count(), 0, "not before a preview");
    await button("Preview").click();
    await page
      .getByRole("row", { name: /web.*will be created/ })
      .first()
      .waitFor();
    t.match(await cluster.kubectl(["get", "namespace", "shop"]), { stderr: "NotFound" }, "a preview changes nothing");
    const [, count] = /(\d+) objects will be created/.exec(await page.locator(".result .notice").innerText()) ?? [];
    t.same(await inspect(page, "backups"), []);
    await page.getByLabel("As it was at").fill("latest");
    t.equal(await button("Restore shop").count(), 0, "not below the preview of another point");
    await page.getByLabel("As it was at").fill(browserTime);
    await button("Preview").click();
    await button("Restore shop").click();
    t.same(await inspect(page, "confirmation"), []);
    t.match(await confirm(page, "shop"), `--namespace shop --to-time ${time}`);
    await untilJob(page, /Created \d+ objects in shop/);
    t.match(await page.locator(".job").innerText(), `Created ${count} objects`);
    t.equal(await button("Restore shop").count(), 0, "not once it is restored");
    t.equal((await cluster.get<Deployment>("deployment", "web", "-n", "shop")).spec?.replicas, 3);
    t.equal(atob(await inShop("get", "secret", "login", "-o", "jsonpath={.data.password}")), passwords[1]);
    await button("Preview").click();
    await page.getByText("no object is missing").waitFor();
    t.equal(await button("Restore shop").count(), 0, "nor below a new preview");

    await page.getByLabel("As it was at").fill(timeWithClaim);
    await button("Preview").click();
    const claim = page.getByRole("row", { name: /persistentvolumeclaims.files/ });
    t.match(await claim.innerText(), "gets a new, empty volume");
    t.equal(await claim.locator(".badge").getAttribute("class"), "badge bad");
    t.same(await inspect(page, "empty-volume"), []);
    await button("Restore shop").click();
    await confirm(page, "shop");
    await untilJob(page, /^Failed.*files created; gets a new, empty volume/);
    await button("Dismiss").click();
  });

  await t.test("a snapshot is saved, and never over another file", async (t) => {
    for (const outcome of ["Saved revision", "saved.db exists"]) {
      await button("Save a snapshot").click();
      await page.getByLabel("File").fill("saved.db");
      await confirm(page);
      await untilJob(page, outcome);
    }
    t.match(await cluster.triarch(["snapshot", "check", cluster.file("saved.db")]), { stdout: "0 unreadable" });
    await page.getByRole("group", { name: "Saved snapshots" }).getByText("saved.db").waitFor();
    await button("Dismiss").click();
  });

  await t.test("the hosts view follows a maintenance", async (t) => {
    await go(page, "Hosts");
    await button("Maintenance: w2").click();
    await confirm(page, "w2");
    await page.getByRole("row", { name: /w2.*maintenance: Drained/ }).waitFor();
    t.same(await inspect(page, "hosts"), []);
    await button("End maintenance: w2").click();
    await confirm(page);
    await untilJob(page, "w2 is not in maintenance.");
    await button("Dismiss").click();
  });

  await t.test("a server in maintenance is not offered the leadership", async (t) => {
    await go(page, "Overview");
    const name = (await cluster.status()).members.find(({ role }) => role === "follower")?.name ?? assert.fail();
    await button(`Make leader: ${name}`).waitFor();
    await cluster.mustTriarch(["host", "maintenance", name, "on"]);
    await button(`End maintenance: ${name}`).waitFor();
    t.equal(await button(`Make leader: ${name}`).count(), 0);
    await cluster.mustTriarch(["host", "maintenance", name, "off"]);
  });

  await kubectl("apply", "-f", join(top, "deploy/console/viewer.yaml"));
  await kubectl("create", "clusterrolebinding", "ada", "--clusterrole=triarch-console-viewer", "--user=ada");
  await writeFile(cluster.file("ada"), await cluster.mustTriarch(["kubeconfig", "--user", "ada"]));
  const viewer = await startConsole(["--kubeconfig", cluster.file("ada")], cluster.folder);
  cleanup.defer(async () => void (await viewer.stop()));
  const ada = await openPage(browser, viewer.link);

  await t.test("a read-only user sees the cluster, and is denied every change", async (t) => {
    const { page } = ada;
    await page.getByRole("heading", { name: healthy }).waitFor();
    await page.getByText("2 nodes").waitFor();
    t.ok(
      await page
        .getByRole("button", { name: /^Make leader/ })
        .first()
        .isDisabled(),
    );
    t.same(await inspect(page, "read-only"), []);
    await go(page, "Workloads", "Rollouts");
    t.ok(await page.getByRole("button", { name: "Scale: web" }).isDisabled());
    await go(page, "Drills");
    await page.getByRole("row", { name: /leader-kill.*passed/ }).waitFor();
    await go(page, "Backups");
    await page.getByText("this needs an administrator's access").waitFor();
    const history = {
      type: "subscribe",
      topic: "history",
      params: { resource: "secret", name: "login", namespace: "" },
    };
    t.match(await sendDirectly(page, history), { problem: { code: "rejected" } });
    const attempts = [
      [
        { kind: "scale", resource: "deployments", namespace: "shop", name: "web", replicas: 0 },
        "web",
        /Scale web.*forbidden/,
      ],
      [{ kind: "drain", node: "w1" }, "w1", /Drain w1.*forbidden/],
      [{ kind: "drill", name: "leader-kill" }, "leader-kill", /leader-kill.*administrator/],
      [{ kind: "moveLeader", server: "m1" }, "", /m1 the leader.*administrator/],
      [{ kind: "maintenance", host: "w1", isOn: true }, "w1", /maintenance of w1.*administrator/],
      [{ kind: "save", file: "stolen.db" }, "", /Save a snapshot.*administrator/],
    ] as const;
    for (const [action, confirmation, failure] of attempts) {
      await sendDirectly(page, { type: "start", action, confirmation });
      await t.resolves(untilJob(page, failure), action.kind);
    }
    t.equal(await page.locator(".job .badge.bad").count(), attempts.length, "no failure hides an earlier one");
    const restore = { kind: "restore", namespace: "shop", point: { kind: "revision", revision: 1 } };
    t.match(await sendDirectly(page, { type: "start", action: restore, confirmation: "shop" }), {
      problem: { code: "rejected" },
    });
    t.equal((await cluster.get<Deployment>("deployment", "web", "-n", "shop")).spec?.replicas, 3);
    for (const _attempt of attempts) await page.getByRole("button", { name: "Dismiss" }).first().click();
    await go(page, "Overview");
  });

  await t.test("a read-only user sees a frozen server before its Host says so", async (t) => {
    const { page } = ada;
    const { name, pid } = (await cluster.status()).members.find(({ role }) => role === "follower") ?? assert.fail();
    process.kill(pid ?? assert.fail(), "SIGSTOP");
    try {
      await page.getByText(`${name} is unreachable: its API does not respond`).waitFor();
      t.equal(await page.getByRole("listitem", { name: `${name}, unreachable` }).count(), 1);
      t.match(await page.getByRole("heading", { level: 1 }).innerText(), /problem.* no further server failure/);
      t.match(await page.getByText(/^Not checked/).innerText(), "the servers' keys");
    } finally {
      process.kill(pid ?? assert.fail(), "SIGCONT");
    }
    await page.getByRole("heading", { name: healthy }).waitFor();
  });

  await t.test("without a quorum it marks its data as stale, and names the remedy", async (t) => {
    await go(page, "Workloads", "Pods");
    await page.getByRole("button", { name: /^web-/ }).first().waitFor();
    const lost = (await cluster.status()).members.slice(1);
    const signal = (name: NodeJS.Signals) => lost.forEach(({ pid }) => process.kill(pid ?? assert.fail(), name));
    signal("SIGSTOP");
    try {
      await page.getByText(/^Stale since/).waitFor();
      t.ok(await page.getByRole("button", { name: /^web-/ }).first().isVisible(), "the last pods stay");
      await page.getByRole("link", { name: "What to do" }).click();
      await headline("The quorum is lost: 1 of 3 servers respond, and 2 must.");
      const target = `--data-dir ${cluster.dataDir}`;
      t.same(await page.locator(".next-step code").allInnerTexts(), [
        `triarch down ${target} && triarch up --detach --no-example ${target}`,
        `triarch recover ${target}`,
      ]);
      await t.resolves(ada.page.getByRole("heading", { name: /^No server (is ready|responds)/ }).waitFor());
      t.same(await inspect(page, "quorum-lost"), []);
    } finally {
      signal("SIGCONT");
    }
    await headline(healthy);
  });

  await t.test("all of this took one load, no other origin, and no value of a Secret", async (t) => {
    t.same([seen.loads, seen.errors], [1, []]);
    t.same([...new Set(seen.urls.map((url) => new URL(url).origin))], [new URL(admin.link).origin]);
    const received = seen.frames.join();
    t.same(
      passwords.flatMap((password) => [password, btoa(password)]).filter((text) => received.includes(text)),
      [],
    );
  });

  await t.test("without a page it has no connection to the cluster, and a page notices its end", async (t) => {
    await page.close();
    await until("the connections to close", patienceMs, async () => {
      const sockets = await runCommand("ss", ["--tcp", "--processes", "--numeric", "state", "established"], {
        platform,
      });
      const own = sockets.split("\n").filter((line) => line.includes(`pid=${admin.pid},`));
      return (
        assert.deepEqual(
          own.filter((line) => !line.includes(new URL(admin.link).host)),
          [],
        ) ?? true
      );
    });
    t.equal(await viewer.stop(), 0);
    await ada.page.getByText("Disconnected").waitFor();
    t.match(
      await ada.page.locator(".notice").first().innerText(),
      /^Stale since .* the connection to the console was lost/,
    );
  });

  await t.test("after `triarch down` it does not say that pods run", async (t) => {
    await cluster.mustTriarch(["down"]);
    const { link, stop } = await startConsole(["--data-dir", cluster.dataDir], cluster.folder);
    t.teardown(stop);
    const { page } = await openPage(browser, link);
    await page.getByRole("heading", { name: "The cluster is not running." }).waitFor();
    t.equal(await page.locator(".workers").innerText(), "The nodes are stopped with the cluster.");
  });
});
