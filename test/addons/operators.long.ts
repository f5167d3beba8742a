// CloudNativePG, cert-manager, Traefik, Prometheus and Flux go through three failover drills and a restore.
// The machine must be otherwise idle: an operator that is starved of CPU loses its Lease without any fault.
import { join } from "node:path";
import t, { type Test } from "tap";
import type { Lease } from "@triarch/apimachinery";
import type { DrillReport } from "@triarch/drill";
import { networks } from "@triarch/host-files";
import { condaPrograms } from "@triarch/test-support";
import { TestCluster } from "../support/cluster.ts";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { startGitServer } from "./git-server.ts";
import { removeImages } from "./images.ts";
import { installOperators, needsOperators } from "./operator-installs.ts";
import { installPrometheus, prometheusImage, prometheusProgram } from "./prometheus.ts";
import { eventually, Shop } from "./shop.ts";

const timeout = 1_200_000;
/** Longer than the operators' default renew deadline of 10 s, so that one which stays with the hung server exits. */
const hangHold = "20s";
const leaseNames = [/cnpg\.io/, /cert-manager-controller/, /cert-manager-cainjector/, /source-controller/, /kustomize/];

const missing = (await needs(needsContainers(), needsKubectl())) || needsOperators();
const traefik = missing === false ? await condaPrograms("traefik=3.7") : undefined;
const prometheus = missing === false ? await prometheusProgram() : undefined;

const holders = (leases: readonly Lease[]) =>
  leases.map(({ metadata, spec }) => [metadata?.name, spec?.holderIdentity, spec?.leaseTransitions, spec?.acquireTime]);

/** A commit needs all of them: Flux applies it, cert-manager issues, Traefik routes and CloudNativePG adds a database. */
async function everyOperatorWorks(t: Test, shop: Shop, site: string): Promise<void> {
  const sinceMs = Date.now();
  await shop.addSite(site);
  t.equal(await eventually(`the site ${site}`, () => shop.page(site)), "open\n", "Flux, cert-manager and Traefik");
  await eventually("the database", () => shop.sql("primary", site, `create table orders as select '${site}' id`));
  t.equal(await eventually("the replica", () => shop.sql("replica", site, "table orders")), site, "CloudNativePG");
  const scraped = async () => ((await shop.scrapedServers(sinceMs)) === 3 ? 3 : undefined);
  t.equal(await eventually("three scraped API servers", scraped), 3, "Prometheus");
}

if (traefik === undefined || prometheus === undefined) {
  t.test("operators through failovers", { skip: missing || "needs micromamba" }, () => undefined);
} else {
  t.setTimeout(3 * timeout);
  const cluster = await TestCluster.create({ runtime: "docker", basePort: 22_400 });
  const images = [prometheusImage];
  t.teardown(async () => {
    await cluster.destroy();
    await removeImages(images);
  });
  await cluster.up(["--no-example"]);
  const git = await startGitServer(cluster.file("repository"), `${networks.nodePrefix}.1`);
  t.teardown(() => git.close());
  const shop = new Shop(cluster, git);

  await t.test("the operators install and deploy the application", { timeout }, async (t) => {
    await installOperators(cluster, join(traefik, "traefik"), images);
    await installPrometheus(cluster, prometheus);
    await shop.untilOperatorsReady();
    await shop.deploy();
    await everyOperatorWorks(t, shop, "first");
    const names = (await shop.leases()).map(({ metadata }) => metadata?.name ?? "");
    for (const name of leaseNames) t.match(names.join(" "), name, `a Lease named ${name.source}`);
  });

  const skip = !t.passing() && "the installation failed";

  for (const drill of ["leader-kill", "leader-hang", "rolling-restart"]) {
    await t.test(drill, { timeout, skip }, async (t) => {
      const [leases, containers] = [await shop.leases(), await shop.containers()];
      const hold = drill === "leader-hang" ? ["--hold", hangHold] : [];
      const { stdout } = await cluster.triarch(["drill", "run", drill, ...hold, "-o", "json"], { timeoutMs: 400_000 });
      const endedAtMs = Date.now();
      const { checks } = JSON.parse(stdout) as DrillReport;
      t.not(checks.length, 0);
      t.same(
        checks.filter(({ result }) => result !== "passed"),
        [],
        "the drill passes",
      );
      await everyOperatorWorks(t, shop, drill.replace("-", ""));
      const renewed = await eventually("a renewal of each Lease", async () => {
        const current = await shop.leases();
        return current.every(({ spec }) => Date.parse(spec?.renewTime ?? "") > endedAtMs) ? current : undefined;
      });
      t.same(holders(renewed), holders(leases), "no Lease changed hands");
      t.same(await shop.containers(), containers, "no container restarted");
    });
  }

  await t.test("a restore", { timeout, skip }, async (t) => {
    const file = cluster.file("backup.db");
    await cluster.mustTriarch(["snapshot", "save", file]);
    await cluster.mustKubectl(["-n", "shop", "create", "configmap", "too-late"]);
    await everyOperatorWorks(t, shop, "later");
    await cluster.mustTriarch(["down"]);
    await cluster.mustTriarch(["snapshot", "restore", file]);
    await cluster.up();
    t.match((await cluster.kubectl(["-n", "shop", "get", "configmap", "too-late"])).stderr, "NotFound");
    await everyOperatorWorks(t, shop, "restored");
    t.equal(await eventually("the first site", () => shop.page("first")), "open\n");
    t.equal(
      await eventually("the later site", () => shop.page("later")),
      "open\n",
      "Flux applies a later commit again",
    );
    t.equal(
      await shop.sql("primary", "later", "table orders"),
      "later",
      "volumes keep what was written after the snapshot",
    );
  });
}
