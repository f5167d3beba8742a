// The released signatures, in which the platform is optional (ADR 22).
import { classWithDefaultPlatform, withDefaultPlatform, withPositionalOption, withStatics } from "@triarch/platform";
import * as strict from "../internal.ts";

export const connectWith = withPositionalOption(strict.connectWith, "requestTimeoutMs");
export const isApiReady = withDefaultPlatform(strict.isApiReady);
export const openAdminAccess = withDefaultPlatform(strict.openAdminAccess);
export const openCluster = withDefaultPlatform(strict.openCluster);
export const releaseLease = withDefaultPlatform(strict.releaseLease);

export const MemberAccess = withStatics(classWithDefaultPlatform(strict.MemberAccess), {
  of: strict.MemberAccess.of,
  open: withDefaultPlatform(strict.MemberAccess.open),
});
export type MemberAccess = strict.MemberAccess;
