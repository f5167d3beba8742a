// The released signatures, in which the platform is optional (ADR 22).
import { systemPlatform, withDefaultPlatform, type OnPlatform } from "@triarch/platform";
import type { Command } from "commander";
import * as strict from "../internal.ts";

export const componentCommand = withDefaultPlatform(strict.componentCommand);

export function runComponent<Flags extends strict.ComponentFlags>(
  command: Command,
  program: (flags: Flags, component: strict.Component) => Promise<void>,
  { platform = systemPlatform }: OnPlatform = {},
): Promise<void> {
  return strict.runComponent(command, program, { platform });
}
