import type * as crypto from "node:crypto";
import type { Rng } from "@triarch/base";

/** The system's is fit for secrets. */
export interface Random extends Rng {
  bytes(count: number): Buffer<ArrayBuffer>;
  /** Version 4. */
  readonly uuid: () => string;
}

const fractionSteps = 2 ** 47;

let loaded: typeof crypto | undefined;
/** Loading it takes a tenth of a short command's time. */
const source = (): typeof crypto => (loaded ??= process.getBuiltinModule("node:crypto"));

export const systemRandom: Random = {
  next: () => source().randomInt(fractionSteps) / fractionSteps,
  int: (bound) => source().randomInt(bound),
  bytes: (count) => source().randomBytes(count),
  uuid: () => source().randomUUID(),
};
