// The runbook's rebuild at a second site, without `--copy`, while the original keeps running. It is rejected until
// the second site no longer reaches the original's servers, and is thrown away in the end.
import { awaitClaim, fetchBackups } from "../site/backups.ts";
import { lastLines, ports, type Host } from "../site/host.ts";
import { demand, expect } from "../violation.ts";
import { accident } from "./step-kind.ts";

/** The manual's minute. */
const noticeSeconds = 60;
/** The second site has its own network, which these settings would leave. */
const siteSettings = ["virtual-ip", "providers-dir", "node-failover"];

export const rehearsal = {
  rehearse: accident({
    choices: { seconds: [5, 70], keep: [1, 24] },
    uses: ["machines", "members", "backups", "objects"],
    weight: 2,
    async run({ seconds, keep }, { site, others }) {
      if (site.topology.version === "released" && others.length > 0)
        return site.say("skipped: the release has known faults");
      const claim = await awaitClaim(site);
      if (claim.server !== undefined) return site.say("skipped: only a bucket is reached from a second site");
      const second = await site.newHost("rehearsal", "server");
      try {
        const identity = [`--name=${second.name}`, `--advertise-address=${second.machine.address}`];
        const restore = ["snapshot", "restore", ...(await fetchBackups(site, second, claim)), "--latest", ...identity];
        if (others.length === 0 && site.model.version !== "released") await checkRejection(second, restore);
        await whileCutOff(second, () => second.triarch(...restore));
        await dropSiteSettings(second);
        await second.start("--runtime=hollow");
        await second.triarch("snapshot", "schedule", `--keep=${keep}`, "--every=30s");
        await site.time.sleep(seconds);
        if (seconds < noticeSeconds || others.length > 0) return;
        for (const host of [site.server, second]) await site.time.within(0, "status is true", () => reportsOther(host));
      } finally {
        await second.machine.destroy();
      }
    },
  }),
};

async function checkRejection(host: Host, restore: readonly string[]): Promise<void> {
  const { exitCode, output } = await host.attempt(restore);
  const isRejected = exitCode === 1 && output.includes("still has a quorum");
  demand(isRejected, "one cluster", `a restore beside the original is not rejected: ${lastLines(output)}`);
}

async function whileCutOff(host: Host, work: () => Promise<unknown>): Promise<void> {
  await using filters = new AsyncDisposableStack();
  for (const port of [ports.api, ports.api + 1])
    filters.defer(await host.inject({ kind: "filtered-port", port, direction: "out" }));
  await work();
}

/** The filters would also keep the server from its own ports, so its start is not told where the original is. */
async function dropSiteSettings({ machine }: Host): Promise<void> {
  const spec = JSON.parse(await machine.read("data/host.json")) as { readonly settings: object };
  const settings = Object.entries(spec.settings).filter(([name]) => !siteSettings.includes(name));
  await machine.write(
    "data/host.json",
    JSON.stringify({ ...spec, original: undefined, settings: Object.fromEntries(settings) }),
  );
}

async function reportsOther(host: Host): Promise<void> {
  const { problemDetails } = await host.status();
  expect(
    problemDetails.some(({ code }) => code === "backupShared"),
    `${host.name} does not report the other cluster in its bucket`,
  );
}
