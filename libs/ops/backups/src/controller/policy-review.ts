// A proposed policy takes effect only after every voter has tried it, with its own files, environment and network.
// Each member stores the result of its check, and the leader decides.
import { messageOf } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { BackupError } from "../io/errors.ts";
import { encrypterOf, protectionId } from "../io/protection.ts";
import { recipientsOf } from "../io/age.ts";
import {
  backupKeys,
  decodeRecord,
  encodeRecord,
  reviewMsMax,
  snapshotScheduleKey,
  type PolicyCheck,
  type Proposal,
} from "../policy/records.ts";
import { checkSchedule, encodeSchedule, type BackupPolicy } from "../policy/schedule.ts";
import { BackupDirectory } from "../storage/backup-directory.ts";
import { TransferThread } from "../storage/transfer-thread.ts";
import type { BucketTraits } from "../storage/transfers.ts";
import { leads, type BackupOptions } from "./backup-store.ts";
import { DirectoryGuard } from "./directory-guard.ts";
import type { RecordWriter } from "./record-writer.ts";
import { directoryOf, seriesOf } from "./series.ts";

const checkMsMax = 25_000;

export interface ReviewView {
  readonly proposal: Proposal;
  readonly policyRevision: number;
  /** Each voter's result for this proposal. */
  readonly checks: ReadonlyMap<string, PolicyCheck | undefined>;
  readonly waitedMs: number;
}

/** Pure. @returns undefined while results are outstanding */
export function decideProposal(view: ReviewView): Pick<Proposal, "outcome" | "reason" | "notes"> | undefined {
  const { proposal, checks } = view;
  const rejected = (reason: string) => ({ outcome: "rejected", reason }) as const;
  if (proposal.basedOn !== view.policyRevision) return rejected("the policy was changed at the same time; try again");
  if (proposal.policy.stopped === true) return { outcome: "accepted" };
  const failed = [...checks].find(([, check]) => check?.error !== undefined);
  if (failed !== undefined) return rejected(`on ${failed[0]}: ${failed[1]?.error}`);
  const silent = [...checks.keys()].filter((member) => checks.get(member) === undefined);
  if (silent.length > 0 && view.waitedMs < reviewMsMax) return undefined;
  if (silent.length > 0) return rejected(`${silent.join(", ")} did not check it; start, upgrade or remove that server`);
  const notes = [...new Set([...checks.values()].flatMap((check) => check?.notes ?? []))];
  if (new Set([...checks.values()].map((check) => check?.keyId)).size === 1)
    return { outcome: "accepted", ...(notes.length > 0 && { notes }) };
  return rejected(`${proposal.policy.keyFile} holds different keys on the servers; copy one file to all of them`);
}

export class PolicyReview {
  readonly #platform: Platform;
  readonly #options: BackupOptions;
  readonly #records: RecordWriter;
  #seen = { id: "", sinceMs: 0 };
  #checking: { readonly transfers: TransferThread; readonly ended: Promise<void> } | undefined;
  #isDeciding = false;

  constructor(platform: Platform, options: BackupOptions, records: RecordWriter) {
    this.#platform = platform;
    this.#options = options;
    this.#records = records;
  }

  tick(): void {
    const { store, clock } = this.#options;
    const row = store.read(backupKeys.proposal);
    const proposal = decodeRecord<Proposal>(row?.value);
    if (row === undefined || proposal?.policy === undefined || proposal.outcome !== undefined) return;
    if (this.#seen.id !== proposal.id) this.#seen = { id: proposal.id, sinceMs: clock.monotonicMs() };
    if (this.#checking === undefined && this.#checkOf(store.member, proposal) === undefined) this.#startCheck(proposal);
    if (!leads(store) || this.#isDeciding) return;
    this.#isDeciding = true;
    // A decision that is not stored is made again at the next tick.
    this.#decide(proposal, row.modRevision)
      .catch(() => undefined)
      .finally(() => (this.#isDeciding = false));
  }

  async close(): Promise<void> {
    const checking = this.#checking;
    this.#checking = undefined;
    await checking?.transfers.close();
    await checking?.ended;
  }

  #checkOf(member: string, { id }: Proposal): PolicyCheck | undefined {
    const check = this.#records.get<PolicyCheck>(backupKeys.check(member));
    return check?.proposalId === id ? check : undefined;
  }

  async #decide(proposal: Proposal, modRevision: number): Promise<void> {
    const { store, clock, logger } = this.#options;
    const policyRevision = store.read(snapshotScheduleKey)?.modRevision ?? 0;
    const checks = new Map(store.voters().map((member) => [member, this.#checkOf(member, proposal)]));
    const waitedMs = clock.monotonicMs() - this.#seen.sinceMs;
    const decision = decideProposal({ proposal, policyRevision, checks, waitedMs });
    if (decision === undefined) return;
    const values = new Map<string, Uint8Array>([[backupKeys.proposal, encodeRecord({ ...proposal, ...decision })]]);
    if (decision.outcome === "accepted") values.set(snapshotScheduleKey, encodeSchedule(proposal.policy));
    const unchanged = new Map<string, number>([
      [backupKeys.proposal, modRevision],
      [snapshotScheduleKey, policyRevision],
    ]);
    if (await store.write(values, unchanged)) logger.info(decision, "reviewed a backup policy");
  }

  #startCheck(proposal: Proposal): void {
    const { id: proposalId, policy } = proposal;
    const { store, timers } = this.#options;
    if (policy.stopped === true) return;
    const transfers = new TransferThread(this.#platform);
    let isLate = false;
    const deadline = timers.after(checkMsMax, () => {
      isLate = true;
      void transfers.close();
    });
    const late = `${policy.s3?.url} did not respond within ${checkMsMax / 1000} s`;
    const ended = this.#check(proposal, transfers)
      .then(
        (result): PolicyCheck => ({ proposalId, ...result }),
        (error: unknown): PolicyCheck => ({ proposalId, error: isLate ? late : messageOf(error) }),
      )
      .then(async (check) => {
        deadline.cancel();
        if (this.#checking !== undefined) this.#records.set(backupKeys.check(store.member), check);
        await transfers.close();
        this.#checking = undefined;
      });
    this.#checking = { transfers, ended };
  }

  async #check(proposal: Proposal, transfers: TransferThread): Promise<Pick<PolicyCheck, "keyId" | "notes">> {
    const { policy } = proposal;
    const { store, installation } = this.#options;
    const { s3, drill, recipients = [] } = checkSchedule(policy);
    await encrypterOf(policy, { platform: this.#platform });
    await seriesOf(this.#platform, policy, { id: "" }, installation);
    const path = directoryOf(policy, installation);
    const guard = new DirectoryGuard(this.#platform, path, this.#options, this.#records);
    const current = decodeRecord<BackupPolicy>(store.read(snapshotScheduleKey)?.value);
    const isNamed =
      proposal.namesDirectory === true || current === undefined || directoryOf(current, installation) !== path;
    const notes = isNamed ? await guard.accept() : [];
    if (!isNamed) await guard.require();
    const directory = new BackupDirectory(this.#platform, path, { member: store.member }, () => Promise.resolve());
    const sample = directory.temporaryPath("check");
    await using cleanup = new AsyncDisposableStack();
    await this.#platform.files.writeFile(sample, "check", { mode: 0o600, flush: true });
    cleanup.defer(() => this.#platform.files.rm(sample));
    if (policy.continuous ?? installation?.isServer) await directory.mark(store.storeId);
    if (drill?.keyFile !== undefined && recipients.length > 0) {
      const own = await recipientsOf(drill.keyFile, { platform: this.#platform });
      if (!own.some((recipient) => recipients.includes(recipient)))
        throw new BackupError(`the key in ${drill.keyFile} cannot decrypt these backups`);
    }
    if (s3 !== undefined)
      notes.push(
        ...bucketNotes(
          s3.url,
          await transfers.call("probe", s3, `triarch-check-${this.#platform.random.uuid()}`, sample),
        ),
      );
    return { keyId: await protectionId(policy, { platform: this.#platform }), notes };
  }
}

function bucketNotes(url: string, { isVersioned, deniesDeletion }: BucketTraits): string[] {
  if (deniesDeletion)
    return [`${url} denies deletions, so expired backups stay until its lock ends or a lifecycle rule removes them`];
  if (!isVersioned) return [];
  const rule = "add a lifecycle rule with NoncurrentVersionExpiration and ExpiredObjectDeleteMarker";
  return [`${url} is versioned, so deleting expired backups frees no space; ${rule}`];
}
