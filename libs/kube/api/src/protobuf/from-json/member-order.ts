// Where the members of open objects lie in the output, and how an object is written anew in the order of its ranks. Most
// objects come in that order; metadata begins with its resourceVersion, and defaults are behind what the client wrote.
import { oddity } from "./json-input.ts";
import type { MessageOutput } from "./message-output.ts";
import type { MessagePart, MessagePlan } from "./message-plan.ts";

/** Members of all objects that are open at once; more than any object of Kubernetes has. */
const membersMax = 4096;

export class MemberOrder {
  count = 0;
  readonly #ranks = new Uint8Array(membersMax);
  readonly #starts = new Int32Array(membersMax);
  readonly #ends = new Int32Array(membersMax);

  add(rank: number, start: number, end: number): void {
    const at = this.count++;
    if (at >= membersMax) throw oddity;
    this.#ranks[at] = rank;
    this.#starts[at] = start;
    this.#ends[at] = end;
  }

  /**
   * Writes the object that began at `start` anew behind itself, then moves it to its place.
   * @param first the object's first member; it has all that came since
   */
  restore(plan: MessagePlan, output: MessageOutput, start: number, first: number): void {
    this.#sort(first);
    const behind = output.at;
    output.reserve(2 * (behind - start) + 2 * plan.zeros.length + 4 * plan.names.length);
    let next = first;
    const writePart = (part: MessagePart): void => {
      if (part.kind === "fields") next = this.#writeFields(plan, output, part, next);
      else {
        output.varint(part.tag);
        const lengthAt = output.begin();
        part.parts.forEach(writePart);
        output.end(lengthAt);
      }
    };
    if (plan.parts === undefined) this.#writeFields(plan, output, { from: 0, to: plan.names.length }, next);
    else plan.parts.forEach(writePart);
    output.bytes.copyWithin(start, behind, output.at);
    output.at -= behind - start;
  }

  /** @returns the first member that is none of these fields */
  #writeFields(
    plan: MessagePlan,
    output: MessageOutput,
    { from, to }: { readonly from: number; readonly to: number },
    first: number,
  ): number {
    let member = first;
    let missing = from;
    for (; member < this.count && (this.#ranks[member] as number) < to; member++) {
      const rank = this.#ranks[member] as number;
      if (rank < missing) throw oddity; // It came twice.
      writeZeros(plan, output, missing, rank);
      output.copy(output.bytes, this.#starts[member], this.#ends[member]);
      missing = rank + 1;
    }
    writeZeros(plan, output, missing, to);
    return member;
  }

  /** They are few, and nearly in order. */
  #sort(first: number): void {
    const [ranks, starts, ends] = [this.#ranks, this.#starts, this.#ends];
    for (let i = first + 1; i < this.count; i++) {
      const [rank, start, end] = [ranks[i] as number, starts[i] as number, ends[i] as number];
      let to = i;
      for (; to > first && (ranks[to - 1] as number) > rank; to--) {
        ranks[to] = ranks[to - 1] as number;
        starts[to] = starts[to - 1] as number;
        ends[to] = ends[to - 1] as number;
      }
      ranks[to] = rank;
      starts[to] = start;
      ends[to] = end;
    }
  }
}

/** Fields that Go writes although they are not set. There must be room for them. */
export function writeZeros({ zeros, zeroStarts }: MessagePlan, output: MessageOutput, from: number, to: number): void {
  const [start, end] = [zeroStarts[from] as number, zeroStarts[to] as number];
  if (end > start) output.copy(zeros, start, end);
}
