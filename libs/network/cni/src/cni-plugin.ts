// Runs a CNI plugin, which reads its command from the environment and its configuration from standard input, and prints
// a JSON result. Source: CNI specification 1.0.0, sections 2 and 5.
import { tryCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { findPlugin } from "./plugin-dirs.ts";

export const cniVersion = "0.4.0";

export type CniCommand = "ADD" | "DEL" | "CHECK" | "VERSION";

export interface CniCall {
  readonly command: CniCommand;
  readonly containerId: string;
  /** Path of the network namespace; absent once it is gone (DEL must still free addresses). */
  readonly netns?: string;
  readonly interfaceName: string;
  /** The CNI_ARGS, such as `K8S_POD_NAME`. */
  readonly args?: Readonly<Record<string, string>>;
}

/** The fields of a result that we read. The whole result is passed unchanged to the next plugin. */
export interface CniResult {
  readonly cniVersion?: string;
  readonly ips?: readonly { readonly address: string; readonly gateway?: string }[];
}

/** A plugin failed; `code` is CNI's (below 100) or the plugin's own. */
export class CniError extends Error {
  override readonly name = "CniError";
  readonly code: number;

  constructor(plugin: string, command: CniCommand, code: number, detail: string) {
    super(`CNI plugin ${plugin} ${command}: ${detail} (code ${code})`);
    this.code = code;
  }
}

/** @throws CniError also when the plugin is missing or prints invalid JSON */
export async function runCniPlugin(
  pluginDir: string | readonly string[],
  config: { readonly type: string },
  call: CniCall,
): Promise<CniResult | undefined> {
  const pluginDirs = [pluginDir].flat();
  const file = findPlugin(pluginDirs, config.type);
  if (file === undefined)
    throw new CniError(config.type, call.command, 127, `ENOENT: it is not in ${pluginDirs.join(", ")}`);
  const env = {
    CNI_COMMAND: call.command,
    CNI_CONTAINERID: call.containerId,
    CNI_NETNS: call.netns ?? "",
    CNI_IFNAME: call.interfaceName,
    CNI_PATH: pluginDirs.join(":"),
    CNI_ARGS: Object.entries({ IgnoreUnknown: "1", ...call.args })
      .map(([key, value]) => `${key}=${value}`)
      .join(";"),
  };
  const result = await tryCommand(file, [], { input: JSON.stringify(config), env, platform: systemPlatform });
  const output = parse(result.stdout);
  if (result.exitCode !== 0) {
    const detail = output as { readonly code?: number; readonly msg?: string; readonly details?: string } | undefined;
    const text = [detail?.msg, detail?.details].filter((part) => part !== undefined && part !== "").join(": ");
    const fallback = result.stderr.trim() || `exited with code ${result.exitCode}`;
    throw new CniError(config.type, call.command, detail?.code ?? result.exitCode, text === "" ? fallback : text);
  }
  if (result.stdout.trim() === "") return undefined;
  if (output === undefined) throw new CniError(config.type, call.command, 6, "its output is not a JSON object");
  return output;
}

function parse(text: string): CniResult | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null ? value : undefined;
  } catch {
    return undefined;
  }
}
