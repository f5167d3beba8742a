// The released signatures, in which the platform is optional (ADR 22).
import { withDefaultPlatform, withPositionalOption } from "@triarch/platform";
import * as strict from "../internal.ts";

export const copyDatabase = withDefaultPlatform(strict.copyDatabase);
export const openSnapshotSource = withPositionalOption(strict.openSnapshotSource, "keyFile");
export const parseAuthToken = withDefaultPlatform(strict.parseAuthToken);
export const restoreIntoDataDir = withDefaultPlatform(strict.restoreIntoDataDir);
export const salvageMember = withDefaultPlatform(strict.salvageMember);
export const unsealFile = withDefaultPlatform(strict.unsealFile);
