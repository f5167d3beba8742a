// The released signatures, in which the platform is optional (ADR 22).
import { withDefaultPlatform, withPositionalOption, withSeparateOptions } from "@triarch/platform";
import * as strict from "../internal.ts";

export const collectAttachments = withDefaultPlatform(strict.collectAttachments);
export const freeBasePort = withDefaultPlatform(strict.freeBasePort);
export const objectHistory = withPositionalOption(strict.objectHistory, "signal");
export const openArchive = withPositionalOption(strict.openArchive, "signal");
export const openObjects = withPositionalOption(strict.openObjects, "signal");
export const openSnapshot = withSeparateOptions(strict.openSnapshot);
export const recoverCluster = withDefaultPlatform(strict.recoverCluster);
export const repairStore = withDefaultPlatform(strict.repairStore);
export const restoreCluster = withPositionalOption(strict.restoreCluster, "signal");
export const restoreNamespace = withPositionalOption(strict.restoreNamespace, "signal");
export const s3Location = withPositionalOption(strict.s3Location, "kept");
export const s3Object = withDefaultPlatform(strict.s3Object);
export const startMasters = withDefaultPlatform(strict.startMasters);
export const systemNow = withDefaultPlatform(strict.systemNow);
