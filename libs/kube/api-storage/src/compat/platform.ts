// The released signatures, in which the platform is optional (ADR 22).
import { systemPlatform, withDefaultPlatform } from "@triarch/platform";
import * as strict from "../internal.ts";
import { timersOf } from "../timers.ts";

export const followResource = withDefaultPlatform(strict.followResource);
export const openResourceStore = withDefaultPlatform(strict.openResourceStore);
export const systemTimers = timersOf(systemPlatform);
