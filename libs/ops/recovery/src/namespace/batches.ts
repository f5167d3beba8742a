// Restores several objects at once where their order cannot matter, because each waits for a few round trips.
import { textAt } from "@triarch/apimachinery";
import type { ObjectOutcome } from "./outcome.ts";
import { isClaim, labelOf, ownersOf, type SavedObject } from "./plan.ts";
import { metadataField } from "../rows/stored-objects.ts";

const batchItemsMax = 16;

/**
 * Splits objects into runs of one kind that may be created in any order.
 * @param planned all objects of the restore
 */
export function independentRuns(ordered: readonly SavedObject[], planned: readonly SavedObject[]): SavedObject[][] {
  // Two owners of one dependent would update its references at the same time.
  const shared = planned.map(({ object }) => ownersOf(object)).filter(({ length }) => length > 1);
  const sharingUids = new Set(shared.flat().map((owner) => textAt(owner, "uid")));
  const isIndependent = (item: SavedObject): boolean =>
    !dependsOnOrder(item) && !sharingUids.has(metadataField(item.object, "uid"));
  const runs: SavedObject[][] = [];
  for (const item of ordered) {
    const run = runs.at(-1) ?? [];
    const [first] = run;
    if (first !== undefined && isSameKind(first, item) && isIndependent(first) && isIndependent(item)) run.push(item);
    else runs.push([item]);
  }
  return runs;
}

function isSameKind({ resource: left }: SavedObject, { resource: right }: SavedObject): boolean {
  return left.group === right.group && left.resource === right.resource;
}

/** A Service takes addresses and a claim a volume, which another may want. An owner may be of its dependent's kind. */
function dependsOnOrder(item: SavedObject): boolean {
  return item.resource.kind === "Service" || isClaim(item) || ownersOf(item.object).length > 0;
}

export class Batches {
  readonly #report: (outcome: ObjectOutcome) => void;
  readonly #signal: AbortSignal | undefined;
  readonly #held: ObjectOutcome[] = [];

  constructor(report: (outcome: ObjectOutcome) => void, signal: AbortSignal | undefined) {
    this.#report = report;
    this.#signal = signal;
  }

  /** For the work of `run`. The outcomes of a batch are passed on at its end, in the order of its objects. */
  readonly report = (outcome: ObjectOutcome): void => void this.#held.push(outcome);

  /** @throws the first error of `work`, once the rest of its batch has ended */
  async run(runs: readonly (readonly SavedObject[])[], work: (item: SavedObject) => Promise<void>): Promise<void> {
    for (const run of runs)
      for (let start = 0; start < run.length; start += batchItemsMax)
        await this.#runBatch(run.slice(start, start + batchItemsMax), work);
  }

  async #runBatch(batch: readonly SavedObject[], work: (item: SavedObject) => Promise<void>): Promise<void> {
    this.#signal?.throwIfAborted();
    const results = await Promise.allSettled(batch.map(work));
    const labels = batch.map(labelOf);
    const rankOf = ({ label }: ObjectOutcome): number =>
      labels.includes(label) ? labels.indexOf(label) : labels.length;
    for (const outcome of this.#held.splice(0).sort((left, right) => rankOf(left) - rankOf(right)))
      this.#report(outcome);
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }
}
