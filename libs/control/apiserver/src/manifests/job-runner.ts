// Runs a Job once for each version of its file. Any other object is created again when it is absent, and a finished Job is
// absent as soon as its TTL has passed.
import { isObject, type JsonObject, listAt, objectAt, textAt } from "@triarch/apimachinery";
import type { ManifestRecords } from "./manifest-records.ts";
import type { ObjectApplier, ServedKinds } from "./object-applier.ts";
import type { ManifestObject } from "./parse-manifest.ts";
import { type Inventory, runOf, withRun } from "./plan-manifests.ts";

export class JobRunner {
  readonly #applier: ObjectApplier;
  readonly #records: ManifestRecords;

  constructor(applier: ObjectApplier, records: ManifestRecords) {
    this.#applier = applier;
    this.#records = records;
  }

  /** @param inventory of the Job's file. @returns the problem, if any */
  async run(job: ManifestObject, inventory: Inventory, kinds: ServedKinds): Promise<string | undefined> {
    const { file, digest } = inventory;
    const run = runOf(inventory, job);
    const stored = await this.#applier.current(job, kinds);
    let uid = stored && uidOf(stored);
    if (stored === undefined) {
      if (run?.digest === digest) return undefined;
      // Another server may have run it since this pass began.
      const latest = (await this.#records.read()).inventories.get(file);
      if (latest?.digest !== digest || runOf(latest, job)?.digest === digest) return undefined;
    } else if (run !== undefined && run.digest !== digest && run.uid === uid) {
      if (!hasEnded(stored)) return "its run for the previous version has not ended; wait for that, or delete the Job";
      const outcome = await this.#applier.prune(job, kinds, uid);
      // The next pass creates it. One that may not be pruned stands for this version's run too.
      if (outcome !== "kept") return outcome instanceof Error ? outcome.message : undefined;
    }
    const problem = await this.#applier.apply(job, kinds, uid);
    if (problem !== undefined) return problem;
    uid ??= uidOf((await this.#applier.current(job, kinds)) ?? {});
    const done = { digest, uid };
    if (run?.digest !== digest || run.uid !== uid)
      await this.#records.updateInventory(file, (current) =>
        current.digest === digest ? withRun(current, job, done) : current,
      );
    return undefined;
  }
}

function uidOf(job: JsonObject): string {
  return textAt(objectAt(job, "metadata"), "uid");
}

function hasEnded(job: JsonObject): boolean {
  return listAt(objectAt(job, "status") ?? {}, "conditions")
    .filter(isObject)
    .some(
      ({ type, status }) => status === "True" && (type === "Complete" || type === "Failed" || type === "Suspended"),
    );
}
