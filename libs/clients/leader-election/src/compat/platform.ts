// The released signatures, in which the platform is optional (ADR 22).
import { withDefaultPlatform } from "@triarch/platform";
import * as strict from "../internal.ts";

export const runLeaderElection = withDefaultPlatform(strict.runLeaderElection);
