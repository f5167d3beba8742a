// The schema, and the codecs, documents and defaults derived from it.
export type { FieldSchema, ValueSchema } from "./schema/type-schema.ts";
export type { ResourceInfo } from "./schema/resource-info.ts";
export type { CustomConversion, CustomType } from "./schema/custom-type.ts";
export { ConversionError, conversionReview, readConverted } from "./custom/conversion-review.ts";
export { customResources, storedCustomResource } from "./custom/custom-resources.ts";
export { fieldSchema, typeNameOfKind, typeNames, typeSchema } from "./schema/type-table.ts";
export {
  decodeProtobuf,
  encodeProtobuf,
  firstField,
  inEnvelope,
  isProtobuf,
  listItemStart,
  protobufList,
  protobufMessage,
} from "./protobuf/envelope.ts";
export { watchFrame, watchFramePieces } from "./protobuf/watch-frame.ts";
export { decodeStored } from "./decoding/read-stored.ts";
export { ProtobufError } from "./protobuf/wire.ts";
export { checkStructure, prune, readStructure } from "./structure/structure.ts";
export { copyWithEmptied } from "./structure/emptied.ts";
export { storeEmptyLists } from "./structure/stored-lists.ts";
export { decodingErrorText, findingsMax, findingText } from "./structure/findings.ts";
export type { Finding } from "./schema/structure-result.ts";
export { inTextOrder } from "./structure/finding-order.ts";
export { foldRepeated } from "./structure/repeated-members.ts";
export { jsonDepthMax, JsonSyntaxError } from "./structure/json-scanner.ts";
export { parseJson } from "./structure/json-text.ts";
export { aggregatedDiscovery, coreVersions, groupDocument, groupList, resourceList } from "./discovery/discovery.ts";
export { readResourceList } from "./discovery/remote-versions.ts";
export type { RemoteVersion } from "./discovery/remote-versions.ts";
export {
  openApiDocument,
  openApiDocumentInStages,
  openApiIndex,
  openApiIndexInStages,
  openApiV2Document,
  openApiV2InStages,
} from "./openapi/documents.ts";
export { customPatchContentTypes, patchContentTypes } from "./openapi/operations.ts";
export { convertToVersion, storageApiVersion } from "./conversion/versions.ts";
export { applyDefaults } from "./defaults/defaults.ts";
export { defaultObject, readObject } from "./decoding/any-resource.ts";
export { aggregateContainerResources } from "./defaults/pod-resources.ts";
export { apiVersionOf, findKind, findResource, resources } from "./schema/resources.ts";

// Strategies and other kind-specific rules.
export type { ScaleAccess, SubresourceRules, StagedValidation } from "./schema/strategy.ts";
export { strategyFor } from "./kinds/registry.ts";
export { isReservedNameError, staticNameSuffix } from "./kinds/static-names.ts";
export { shouldDeleteDuringUpdate, planDeletion } from "./kinds/deletion.ts";
export { isExtendedResource } from "./validation/resources.ts";
export { qosClass } from "./kinds/pods.ts";
export { podEphemeralContainers, podResize } from "./kinds/pod-subresources.ts";
export { needsClusterIp, needsHealthCheckNodePort, needsNodePort } from "./kinds/services.ts";
export { initServiceFamilies } from "./kinds/service-families.ts";
export { namespaceFinalize } from "./kinds/namespaces.ts";
export { certificateApproval } from "./kinds/certificates.ts";
export { stubRequestOf } from "./kinds/pod-certificates.ts";
export { cleanupFinalizer } from "./kinds/custom-resource-definitions.ts";
export { acceptNames, danglingCondition, hasCondition, mayAffectNames, setCondition } from "./kinds/own-status.ts";
export type { Condition as StatusCondition } from "./kinds/own-status.ts";
export {
  localAvailable,
  remoteAvailable,
  failedDiscoveryCondition,
  unreachableCondition,
} from "./kinds/api-availability.ts";
export { fixedFlowSchemas, fixedPriorityLevels } from "./validation/fixed-flow-control.ts";
export { tokenVolumePrefix } from "./kinds/pods.ts";
export { requestedOrganizations } from "./validation/pem.ts";

// Admission policies and webhook reviews.
export {
  compileConditions,
  compilePolicyInStages,
  evaluatePolicy,
  meetsConditions,
} from "./policies/validating-policy.ts";
export type { ExpressionInput, NamedExpression } from "./policies/expressions.ts";
export {
  admissionReview,
  deniedStatus,
  readAdmissionResponse,
  ReviewError,
  reviewVersion,
} from "./policies/admission-review.ts";
export type { AdmissionReviewResult } from "./policies/admission-review.ts";
export { compileMutatingPolicyInStages, mutateByPolicy } from "./policies/mutating-policy.ts";
export type { MutatingPolicy } from "./policies/mutating-policy.ts";
export type { CommonPolicy, CompiledPolicy, PolicyFailure, PolicyVerdict } from "./policies/validating-policy.ts";
export { policyWarnings, resourcesOfPolicy } from "./policies/type-check.ts";
export type { VersionedResource } from "./policies/type-check.ts";
export { matchedResource } from "./policies/subject.ts";
export type { AdmissionOperation, AdmissionSubject, MatchCriteria } from "./policies/subject.ts";

// Cron schedules.
export { CronError, parseCronSchedule } from "./cron/cron-schedule.ts";
export type { CronFields, CronSchedule } from "./cron/cron-schedule.ts";

// Quotas.
export { charge, type Charged } from "./quota/quota-charge.ts";
export { hasDeadline, isInScopes } from "./quota/quota-scopes.ts";
export { isDeviceClaim, isQuotaOf, quotaUsage, unstatedAmounts } from "./quota/quota-usage.ts";
export type { ClaimContext, Counted } from "./quota/quota-usage.ts";

// Patches.
export { applyMergePatch } from "./patch/merge-patch.ts";
export { applyJsonPatch, jsonPatchOperationsMax } from "./patch/json-patch.ts";
export { applyStrategicMergePatch } from "./patch/strategic-merge-patch.ts";
export { goValueText, jsonTypeName, malformedPatch, PatchError, unreadablePatch } from "./patch/patch-error.ts";

// Server-side apply and managed fields.
export {
  applyConfiguration,
  keepUnchangedTimes,
  trackCreate,
  trackUpdate,
  trackUpdateInStages,
} from "./apply/field-manager.ts";
export type { ManagedResource } from "./apply/managed-scope.ts";
export { managedFieldsAfterScale, managedFieldsOfScale } from "./apply/scale-fields.ts";
export type { ScaleMapping } from "./apply/scale-fields.ts";

// Server-side tables.
export { inRowOrder, partialObjectMetadata, renderCells, renderTable, showsWholeMetadata } from "./tables/table.ts";
export type { IncludeObject } from "./tables/table.ts";
export type { KindTable, UnreadFields } from "./schema/kind-table.ts";
export { tableFor } from "./tables/registry.ts";
export { ageText } from "./tables/cells.ts";
export { podSummary } from "./tables/pods.ts";
export { validateBounded } from "./validation/bounded-validation.ts";
export { applyInStages } from "./apply/field-manager.ts";
export { finish as finishStages, type Stages } from "./stages.ts";
export { valueText } from "./patch/strategic-lists.ts";

export { isAddedResource, previousKubernetesVersion, resourcesOf, type ServedRelease } from "./schema/additions.ts";
export { newFieldUses, resourcesWithNewUses } from "./previous-release/new-uses.ts";
export {
  addedFieldPaths,
  dropAddedFields,
  dropEnabledFields,
  enabledValueErrors,
  rejectAddedFields,
  withPreviousDefaults,
} from "./previous-release/writes.ts";
