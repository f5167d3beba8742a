// Commands that only read. On a healthy cluster each must succeed, and show what the model has.
import { checkRejected } from "../checks/input.ts";
import { awaitClaim, fetchBackups } from "../site/backups.ts";
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { demand, expect } from "../violation.ts";
import { ledgerNamespace } from "../workload/write-log.ts";
import { command } from "./step-kind.ts";

const listings = [
  "member list",
  "token list",
  "kubeconfig list",
  "certs check",
  "config get --all",
  "secrets-encryption status",
  "secrets-encryption export",
  "snapshot schedule",
  "snapshot list",
  "upgrade --dry-run",
  "wal inspect data/store --limit=300",
  "wal verify data/store",
  "service install --dry-run",
];
const impossibleTimes = ["2 weeks ago", "1000000000", "2999-01-01 00:00", "soon"];

export const inspection = {
  list: command({
    choices: {},
    async run(_parameters, { site }) {
      const { server } = site;
      for (const line of listings) await server.triarch(...line.split(" "));
      const members = await server.query("member", "list");
      expect(members.includes(server.name), `\`member list\` lacks ${server.name}`);
    },
  }),

  doctor: command({
    choices: { host: ["leader", "agent"] },
    async run({ host }, { site, roles }) {
      await roles[host].triarch("doctor");
      await roles[host].triarch("support-bundle", `${site.newName("support")}.tar.gz`);
    },
  }),

  "read-backups": command({
    choices: {},
    uses: ["backups"],
    async run(_parameters, { site }) {
      const { server } = site;
      const claim = await awaitClaim(site);
      const sinceMs = Math.max(claim.sinceMs + 1_000, site.model.checkpoints.at(-1)?.atMs ?? 0);
      const [source = "", ...flags] = await fetchBackups(site, server, claim);
      const read = (verb: string, ...args: string[]): Promise<string> =>
        server.triarch("snapshot", verb, source, ...args, ...flags);
      const exported = `${site.newName("export")}.db`;
      await read("check", "--latest");
      await read("export", exported, "--latest");
      await server.triarch("snapshot", "status", exported);
      await read("diff", "--latest", `--namespace=${ledgerNamespace}`);
      await read("diff", "--latest", `--from-time=${new Date(sinceMs).toISOString()}`);
      await server.triarch("snapshot", "list", source, ...flags.filter((flag) => !flag.startsWith("--key-file")));
      for (const time of impossibleTimes)
        await checkRejected(server, ["snapshot", "check", source, `--to-time=${time}`, ...flags]);
      await read("history", "statefulsets", "db", "--namespace=shop");
      requireWrites(site, server, await read("get", "configmaps", "--latest", `--namespace=${ledgerNamespace}`));
    },
  }),
};

function requireWrites({ model }: Site, { name: host }: Host, listing: string): void {
  const { names } = model.checkpoints.at(-1) ?? { names: [] };
  const listed = new Set(listing.match(/configmap\d+/g));
  const missing = [...names].filter((name) => name.startsWith("configmap") && !listed.has(name));
  demand(missing.length === 0, "status is true", `the backups that ${host} reads lack ${missing.join(", ")}`);
}
