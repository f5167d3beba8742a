// The released signatures, in which the platform is optional (ADR 22).
import { classWithDefaultPlatform } from "@triarch/platform";
import * as strict from "../internal.ts";

export const StalledReaders = classWithDefaultPlatform(strict.StalledReaders);
export type StalledReaders = strict.StalledReaders;
