// The released signatures, in which the platform is optional (ADR 22).
import {
  classWithDefaultPlatform,
  withDefaultPlatform,
  withPositionalOption,
  withSeparateOptions,
} from "@triarch/platform";
import * as strict from "../internal.ts";

export const addToLedger = withDefaultPlatform(strict.addToLedger);
export const ensureCa = withDefaultPlatform(strict.ensureCa);
export const ensureCertificate = withSeparateOptions(strict.ensureCertificate);
export const ensurePrivateDirectory = withDefaultPlatform(strict.ensurePrivateDirectory);
export const ensureSigningKey = withDefaultPlatform(strict.ensureSigningKey);
export const foldLedger = withDefaultPlatform(strict.foldLedger);
export const readKeyPair = withDefaultPlatform(strict.readKeyPair);
export const readLedger = withDefaultPlatform(strict.readLedger);
export const readOptionalFile = withDefaultPlatform(strict.readOptionalFile);
export const watchFiles = withDefaultPlatform(strict.watchFiles);
export const watchKeyPair = withDefaultPlatform(strict.watchKeyPair);
export const writeKeyPair = withDefaultPlatform(strict.writeKeyPair);
export const writePrivateFile = withPositionalOption(strict.writePrivateFile, "mode");

export const ClientGuard = classWithDefaultPlatform(strict.ClientGuard);
export type ClientGuard = strict.ClientGuard;
