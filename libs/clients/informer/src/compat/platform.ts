// The released signatures, in which the platform is optional (ADR 22).
import type { KubeObject } from "@triarch/client/internal";
import { systemPlatform, withSeparateOptions, type OnPlatform } from "@triarch/platform";
import * as strict from "../internal.ts";

export const createWorkQueue = withSeparateOptions(strict.createWorkQueue);

export function createInformer<T extends KubeObject>(
  options: strict.InformerOptions<T>,
  { platform = systemPlatform }: OnPlatform = {},
): strict.SharedInformer<T> {
  return strict.createInformer(options, { platform });
}
