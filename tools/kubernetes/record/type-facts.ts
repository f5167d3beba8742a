// Builds type-facts/main.go against a release's Go modules, and runs it.
import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import type { Definitions, TypeFacts } from "../../generate/facts.ts";
import { buildDependency, kubernetesProgram } from "../../test/programs/go-dependency.ts";
import { go } from "../../test/programs/go-module.ts";
import { buildRelease, cachedProgram, releasePath } from "../release/programs.ts";
import { parseWithoutProse } from "./without-prose.ts";

const timeoutMs = 600_000;

export async function recordTypeFacts(version: string): Promise<TypeFacts> {
  const output = await runCommand(await buildTypeFacts(version), [], { timeoutMs, platform });
  const { structs, definitions } = parseWithoutProse(output) as Pick<TypeFacts, "structs"> & {
    definitions: Definitions;
  };
  return { structs, compiledDefinitions: definitions };
}

async function buildTypeFacts(version: string): Promise<string> {
  const { apiServer } = await buildRelease(version);
  const source = await readFile(join(import.meta.dirname, "type-facts/main.go"), "utf8");
  const name = `type-facts-${createHash("sha256").update(source).digest("hex").slice(0, 12)}`;
  return cachedProgram(releasePath(version, name), async (folders) => {
    // With the server's flags, Go's cache already has every package that the program imports.
    const settings = await go(folders.scratch, "version", "-m", apiServer);
    const compilerFlags = /^\s*build\s+-gcflags="?([^"\n]+)/m.exec(settings)?.[1];
    const options = compilerFlags === undefined ? folders : { ...folders, compilerFlags };
    await buildDependency(kubernetesProgram("kube-apiserver", version), options, source);
  });
}
