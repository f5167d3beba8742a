// The released signatures, in which the platform is optional (ADR 22).
import { classWithPositionalOption, withDefaultPlatform } from "@triarch/platform";
import * as strict from "../internal.ts";

export const lockLevelDirectory = withDefaultPlatform(strict.lockLevelDirectory);
export const openLevelStore = withDefaultPlatform(strict.openLevelStore);
export const truncateAtLogHole = withDefaultPlatform(strict.truncateAtLogHole);

export const LevelStore = classWithPositionalOption(strict.LevelStore, "bulkLoad");
export type LevelStore = strict.LevelStore;
