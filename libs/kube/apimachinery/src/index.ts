export { Base64Error, base64Bytes } from "./base64.ts";
export { decodePem, encodePem, type PemBlock } from "./pem.ts";
export * from "./document-size.ts";
export * from "./selectors/stored-selectors.ts";
export * from "./exact-json.ts";
export * from "./generated/types.generated.ts";
export { heldNamespaceLabel, heldNamespaceMessage } from "./held-namespace.ts";
export * from "./json.ts";
export * from "./json-depth.ts";
export * from "./meta/error-budget.ts";
export * from "./meta/fencing.ts";
export * from "./meta/field-error.ts";
export { generateName, randomSuffix } from "./meta/generate-name.ts";
export { doubleText, isGoInteger } from "./meta/go-number.ts";
export {
  carryField,
  childOf,
  deepCopy,
  deepCopyValue,
  deepEqual,
  isList,
  isObject,
  withTypedCache,
  listAt,
  numberAt,
  objectAt,
  ownField,
  semanticEqual,
  setOwn,
  textAt,
  type MutableObject,
  type MutableValue,
  typed,
} from "./meta/mutable.ts";
export * from "./meta/names.ts";
export * from "./meta/object-meta.ts";
export { isReady } from "./meta/readiness.ts";
export { memoized } from "./meta/memoized.ts";
export * from "./meta/shortened.ts";
export * from "./meta/status.ts";
export { defaultStorageAnnotations, storageClassAnnotation } from "./meta/storage-annotations.ts";
export { dateOf, daysFromEpoch, microTimeText, parseTime, timeText } from "./meta/time.ts";
export {
  canonicalCidr,
  canonicalIp,
  cidrContains,
  cidrFamily,
  interfaceAddress,
  ipFamily,
  ipv6Text,
  looseCidr,
  looseIp,
  looseIpFamily,
  nonSpecialIp,
  validCidr,
  validIp,
} from "./net/addresses.ts";
export { readGoUrl } from "./net/go-url.ts";
export * from "./quantity/quantity.ts";
export { parseFieldRequirements, parseFieldSelector } from "./selectors/field-selector.ts";
export {
  SelectorError,
  labelMapMatcher,
  labelSelectorMatcher,
  parseLabelSelector,
  type LabelMatcher,
  type LabelOperator,
  type LabelRequirement,
  type Labels,
} from "./selectors/label-selector.ts";
export { kubernetesVersion } from "./version.ts";
export * from "./net/ip.ts";
export {
  defaultEvictionThresholds,
  kubeletFlagFields,
  kubeletRemedies,
  kubeletStatedFields,
} from "./kubelet/config-fields.ts";
export { fieldSupport } from "./kubelet/field-support.ts";
export { discoveredClassLabel } from "./kubelet/runtime-classes.ts";
export { unsupportedFields, unsupportedFieldsTable } from "./kubelet/unsupported-fields.ts";
export * from "./pods/requests.ts";
export * from "./pods/tolerations.ts";
export { parseAddressPool, type AddressSpan } from "./net/address-pool.ts";
export { componentPorts, isPort } from "./net/ports.ts";
export { parsePortRange, type PortRange } from "./net/port-range.ts";
export * from "./volumes/attachment.ts";
export * from "./volumes/claim-names.ts";
export * from "./volumes/matching.ts";
export * from "./volumes/local-path.ts";
export * from "./volumes/volume-folder.ts";
export * from "./volumes/volume-directory.ts";
export { lastChangeTriggerTime } from "./endpoint-annotations.ts";
export * from "./admission-plugins.ts";

export { catchUpParameter, caughtUpAnnotation } from "./catch-up.ts";
export { heartbeatPeriodMs, heartbeatsContentType, heartbeatsParameter } from "./heartbeats.ts";
export { imageProblemsAnnotation } from "./image-problems.ts";
export {
  isBehindRouter,
  parseHostPlace,
  parseWireGuardKey,
  parseWireGuardRecord,
  privateAddressBetween,
  routerAgentRange,
  type HostPlace,
  type WireGuardKey,
  type WireGuardRecord,
} from "./net/host-place.ts";
export { cloudTaintKey, hostAddresses, providedIpAnnotation } from "./net/node-addresses.ts";
export { lacksOnlyNetwork, networkNotReadyMessage } from "./node-readiness.ts";
export { clearedCondition, guardLeaseName, guardNamespace, holderLeasePrefix, rosterName } from "./node-guard.ts";
export * from "./net/load-balancer-limits.ts";
export * from "./net/load-balancers.ts";
export * from "./net/nginx-annotations.ts";
export {
  isFileSetting,
  isListSetting,
  setting,
  settingList,
  settingNames,
  settingsOf,
  settingTable,
  type Setting,
  type SettingName,
  type Settings,
  type SettingType,
} from "./settings/settings.ts";
export { clusterNetworks, settingDefaults, splitPair, typedSettings } from "./settings/typed-settings.ts";
export { sectionKeys, settingsOfComponent, type ConfigSection, type SectionRows } from "./settings/components.ts";
export * from "./volumes/volume-copies.ts";
export * from "./volumes/file-restore.ts";
export * from "./volumes/volume-routes.ts";
export * from "./volumes/volume-pool.ts";
export * from "./volumes/volume-changes.ts";
export * from "./volumes/volume-holding.ts";
export * from "./volumes/standby-report.ts";
export { formatVolumeFills, fullVolumesAnnotation, volumeFillOf, type VolumeFill } from "./volumes/volume-fill.ts";
