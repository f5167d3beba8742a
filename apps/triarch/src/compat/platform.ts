// The released signature, in which the platform is optional (ADR 22).
import { systemPlatform, type OnPlatform } from "@triarch/platform";
import type { Command } from "commander";
import * as strict from "../cli/program.ts";

export function buildProgram({ platform = systemPlatform }: OnPlatform = {}): Command {
  return strict.buildProgram({ platform });
}
