// The released signatures, in which the platform is optional (ADR 22).
import { withDefaultPlatform, withSeparateOptions } from "@triarch/platform";
import * as strict from "../internal.ts";

export const createLogger = withDefaultPlatform(strict.createLogger);
export const logFd = withDefaultPlatform(strict.logFd);
export const serveLiveness = withSeparateOptions(strict.serveLiveness);
export const startHealthServer = withDefaultPlatform(strict.startHealthServer);
