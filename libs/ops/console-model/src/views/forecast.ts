import type { Problem } from "../protocol.ts";
import type { Page, Tone } from "./page.ts";

export interface ForecastCell {
  readonly text: string;
  readonly tone: Tone;
  readonly causes: readonly Problem[];
}

export interface ForecastRow {
  readonly namespace: string;
  readonly kind: string;
  readonly name: string;
  /** By the title of a loss. One that takes no pod from it is absent. */
  readonly cells: Readonly<Record<string, ForecastCell>>;
}

export interface ClaimLossRow {
  readonly loss: string;
  readonly claim: string;
  readonly files: string;
  readonly tone: Tone;
}

export interface ForecastMatrix {
  /** When the cluster was read. */
  readonly atMs: number;
  /** A node or a pod has changed since then. */
  readonly isOutdated: boolean;
  readonly summary: string;
  /** A sentence, or empty. */
  readonly assumption: string;
  readonly losses: readonly { readonly title: string }[];
  /** What the loss of each machine, and of all, does to the files on it. */
  readonly claims: readonly ClaimLossRow[];
  readonly claimsOmitted: number;
  readonly workloads: Page<ForecastRow>;
}
