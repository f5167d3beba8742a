import { randomBytes, randomInt, randomUUID } from "node:crypto";
import type { Rng } from "@triarch/base";

/** The system's is fit for secrets. */
export interface Random extends Rng {
  bytes(count: number): Buffer<ArrayBuffer>;
  /** Version 4. */
  readonly uuid: () => string;
}

const fractionSteps = 2 ** 47;

export const systemRandom: Random = {
  next: () => randomInt(fractionSteps) / fractionSteps,
  int: (bound) => randomInt(bound),
  bytes: (count) => randomBytes(count),
  uuid: () => randomUUID(),
};
