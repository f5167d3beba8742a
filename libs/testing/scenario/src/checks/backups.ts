// Promises 5 and 6, for the backups.
import { directoryOf, readClaim } from "../site/backups.ts";
import type { Policy, Site } from "../site/site.ts";
import type { Claim, Status } from "../site/status.ts";
import { demand, expect } from "../violation.ts";
import { readWrites } from "../workload/writer.ts";
import { latestOf, withCopy } from "./copy.ts";
import { checkRestoredRevocations, checkRevocations, serverPorts } from "./revocations.ts";

const safer = "backups only get safer";
/** A failed snapshot is repeated after a minute. */
const resumeSeconds = 120;
/** The bucket is audited every 45 s, so a claim may be that much out of date. */
const auditSeconds = 50;

interface SnapshotFile {
  readonly name: string;
  readonly encrypted: boolean;
}

export class BackupChecker {
  readonly #site: Site;
  #previous: { readonly place: string; readonly policy: Policy; readonly files: readonly SnapshotFile[] } | undefined;

  constructor(site: Site) {
    this.#site = site;
  }

  /** Nothing is being written. */
  async check(status: Status): Promise<void> {
    const site = this.#site;
    this.#checkPolicy(status);
    const claim = await site.time.within(auditSeconds, "status is true", async () => {
      const current = await site.time.within(resumeSeconds, safer, () => readClaim(site));
      await withCopy(site, latestOf(site, current), async (copy) => {
        const difference = site.model.writes.differenceFrom(await readWrites(copy));
        expect(difference === undefined, `a restore from ${current.location} ${difference}`);
        await checkRevocations(site, copy, serverPorts);
        await checkRestoredRevocations(site, copy);
      });
      return current;
    });
    await this.#checkFiles(claim);
  }

  #checkPolicy({ snapshots }: Status): void {
    const { policy } = this.#site.model;
    const schedule = snapshots?.schedule;
    const isAsRequested =
      schedule?.keepCount === policy.keep &&
      schedule.directory === directoryOf(this.#site, policy) &&
      (schedule.s3 !== undefined) === (policy.to === "bucket") &&
      (schedule.recipients !== undefined) === policy.encrypted;
    demand(isAsRequested, safer, `the policy is ${JSON.stringify(schedule)}, not ${JSON.stringify(policy)}`);
  }

  async #checkFiles({ server, location }: Claim): Promise<void> {
    const site = this.#site;
    const { policy } = site.model;
    const [host, flags] = server === undefined ? [site.server, site.world.bucket.flags] : [site.named(server), []];
    const files = JSON.parse(await host.query("snapshot", "list", location, ...flags, "-o", "json")) as SnapshotFile[];
    const place = `${location} on ${server ?? "the bucket"}`;
    const previous = this.#previous;
    this.#previous = { place, policy, files };
    if (previous?.place !== place) return;
    const gone = previous.files.filter(({ name }) => !files.some((file) => file.name === name));
    const isFull = files.length >= Math.min(previous.policy.keep, policy.keep);
    demand(isFull || gone.length === 0, safer, `${place} has ${files.length} snapshots, and has lost ${gone[0]?.name}`);
    if (!policy.encrypted || !previous.policy.encrypted) return;
    for (const { name, encrypted } of files)
      demand(encrypted || previous.files.some((file) => file.name === name), safer, `${name} is not encrypted`);
  }
}
