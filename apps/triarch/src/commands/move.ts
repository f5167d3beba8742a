// `triarch move check`.
import { checkMove, describeCheck, type MoveCheckOptions, needsChange } from "@triarch/admin";
import { printable, printableJson } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { printableYaml } from "../output/printable-yaml.ts";
import { withNotes } from "../output/progress.ts";

/** Exits with 1 if something needs a change or cannot run. */
export async function moveCheckCommand(
  platform: Platform,
  snapshot: string | undefined,
  options: MoveCheckOptions & { readonly output?: "json" | "config" },
  signal?: AbortSignal,
): Promise<number> {
  const check = await checkMove(snapshot, withNotes(platform, options), { platform, signal });
  const { settings } = check.configuration;
  const file = printableYaml({ ...settings, ...(settings.worker === "true" && { worker: true }) });
  const comments = check.configuration.noEquivalent.map(
    ({ key, reason }) => `# No equivalent: ${printable(`${key}: ${reason}`)}`,
  );
  const formats = {
    json: () => printableJson(check),
    config: () => [...comments, file].join("\n"),
    text: () =>
      describeCheck(check, Object.keys(settings).length === 0 ? [] : file.split("\n"))
        .map(printable)
        .join("\n"),
  };
  platform.console.log(formats[options.output ?? "text"]());
  if (!needsChange(check)) return 0;
  if (options.output === "config")
    platform.console.error("Something needs a change. The command lists it without `-o config`.");
  return 1;
}
