import { decodingCases, patchCases, validationCases } from "./built-in-cases.ts";
import { customCases, ordinaryCases } from "./custom-cases.ts";
import { lateCases } from "./late-cases.ts";
import { limitCases } from "./limit-cases.ts";

/** The main thread's CPU time between two turns of its event loop. */
export const stallMsMax = 250;

export const catalogue = [
  ordinaryCases,
  decodingCases,
  validationCases,
  patchCases,
  customCases,
  limitCases,
  lateCases,
].flat();
