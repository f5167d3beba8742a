export { Allocator, podStepsMax } from "./allocator.ts";
export type { Allocation } from "./allocator.ts";
export { bindingProgress } from "./binding-conditions.ts";
export {
  claimFinalizer,
  claimNameIn,
  claimOwnerOf,
  consumersMax,
  extendedClaimAnnotation,
  isExtendedClaim,
  isPodConsumer,
  isReservedForPod,
  podClaimAnnotation,
  podClaimKeys,
  podConsumer,
} from "./claims.ts";
export type { Claim } from "./claims.ts";
export { extendedRequests } from "./extended-resources.ts";
export { DeviceInventory } from "./inventory.ts";
export { currentSlices, poolId } from "./pool.ts";
export type { DeviceNode } from "./pool.ts";
export { ruleSelects, toleratesDeviceTaint } from "./taints.ts";
