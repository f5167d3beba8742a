// The released signatures, in which the platform is optional (ADR 22).
import { classWithDefaultPlatform } from "@triarch/platform";
import * as strict from "../internal.ts";

export const LinkedLogs = classWithDefaultPlatform(strict.LinkedLogs);
export type LinkedLogs = strict.LinkedLogs;

export const LogLayout = classWithDefaultPlatform(strict.LogLayout);
export type LogLayout = strict.LogLayout;
