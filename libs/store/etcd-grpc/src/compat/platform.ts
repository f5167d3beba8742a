// The released signatures, in which the platform is optional (ADR 22).
import { withDefaultPlatform } from "@triarch/platform";
import * as strict from "../internal.ts";

export const connectEtcd = withDefaultPlatform(strict.connectEtcd);
export const startEtcdGrpc = withDefaultPlatform(strict.startEtcdGrpc);
export const startWaitingPort = withDefaultPlatform(strict.startWaitingPort);
