// What a bound local-path volume takes from its claim and its class: its size, and the interval of its backups. The kubelet
// reads only the PersistentVolume.
import {
  compareQuantities,
  parseBackupIntervalMs,
  parseQuantity,
  volumeCopies,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type StorageClass,
} from "@triarch/apimachinery";
import { nameOf, type PlannedEvent } from "./workload.ts";

export interface IntervalPlan {
  /** The volume's annotation. Undefined means the default. */
  readonly interval: string | undefined;
  readonly event?: PlannedEvent;
}

export type GrowthStep =
  /** The volume is written first, so that a claim never shows a size that its node does not know. */
  { readonly kind: "volume"; readonly storage: string } | { readonly kind: "claim"; readonly storage: string };

const shownLengthMax = 40;

/** A typing error must not stop the backups, so an invalid value of the claim does not fall back to its class's. */
export function planBackupInterval(claim: PersistentVolumeClaim, storageClass: StorageClass | undefined): IntervalPlan {
  const { intervalAnnotation, intervalMinMs, intervalDefaultMs } = volumeCopies;
  const own = claim.metadata?.annotations?.[intervalAnnotation];
  const given = own ?? storageClass?.metadata?.annotations?.[intervalAnnotation];
  if (given === undefined || parseBackupIntervalMs(given) !== undefined) return { interval: given?.trim() };
  const holder = own === undefined ? `the StorageClass ${nameOf(storageClass ?? {})}` : "the claim";
  const message =
    `The annotation ${intervalAnnotation} of ${holder} is ${JSON.stringify(given.slice(0, shownLengthMax))}, so the ` +
    `default of ${intervalDefaultMs / 3_600_000}h applies; set it to a duration of at least ${intervalMinMs / 60_000}m, ` +
    "such as 6h, or to never";
  return { interval: undefined, event: { type: "Warning", reason: "InvalidBackupInterval", message } };
}

/** Admission has checked that the class allows it. A volume never shrinks. */
export function planGrowth(volume: PersistentVolume, claim: PersistentVolumeClaim): GrowthStep | undefined {
  if (claim.status?.phase !== "Bound") return undefined;
  const requested = claim.spec?.resources?.requests?.["storage"] ?? "0";
  const capacity = volume.spec?.capacity?.["storage"] ?? "0";
  const isBelowRequest = (size: string): boolean =>
    compareQuantities(parseQuantity(size), parseQuantity(requested)) < 0;
  if (isBelowRequest(capacity)) return { kind: "volume", storage: requested };
  return isBelowRequest(claim.status.capacity?.["storage"] ?? "0") ? { kind: "claim", storage: capacity } : undefined;
}
