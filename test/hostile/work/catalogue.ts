import { addressCases } from "./address-cases.ts";
import { decodingCases, patchCases, validationCases } from "./built-in-cases.ts";
import { customCases, ordinaryCases } from "./custom-cases.ts";
import { extensionCases } from "./extension-cases.ts";
import { lateCases } from "./late-cases.ts";
import { limitCases } from "./limit-cases.ts";
import { productCases } from "./product-cases.ts";

/** The main thread's CPU time between two turns of its event loop. */
export const stallMsMax = 100;

export const catalogue = [
  ordinaryCases,
  decodingCases,
  validationCases,
  addressCases,
  patchCases,
  customCases,
  limitCases,
  extensionCases,
  productCases,
  lateCases,
].flat();
