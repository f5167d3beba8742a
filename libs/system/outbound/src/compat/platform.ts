// The released signatures, in which the platform is optional (ADR 22).
import { withDefaultPlatform, withSeparateOptions } from "@triarch/platform";
import * as strict from "../internal.ts";

export const outboundAgent = withSeparateOptions(strict.outboundAgent);
export const outboundRequest = withDefaultPlatform(strict.outboundRequest);
