// What CRI-O leaves out of its CRI status. It serves its whole configuration over HTTP, on the same socket.
import { get, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";

export interface CrioConfig {
  readonly networkDir: string | undefined;
  readonly pluginDirs: readonly string[] | undefined;
  /** With these, podman works on CRI-O's images. */
  readonly podmanFlags: readonly string[];
}

const timeoutMs = 10_000;

/** @param endpoint `unix:///PATH` or a path. @throws Error unless CRI-O responds there */
export async function readCrioConfig(endpoint: string): Promise<CrioConfig> {
  const socketPath = endpoint.replace(/^unix:\/\//, "");
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get({ socketPath, path: "/config", agent: false, signal: AbortSignal.timeout(timeoutMs) }, resolve).on(
      "error",
      reject,
    );
  });
  const body = await text(response);
  if (response.statusCode !== 200) throw new Error(`CRI-O at ${endpoint} did not send its configuration: ${body}`);
  return parseCrioConfig(body);
}

/** CRI-O writes each of these keys once, on one line, with a string or a list of strings that is also JSON. Pure. */
export function parseCrioConfig(toml: string): CrioConfig {
  const valuesOf = (key: string): readonly string[] | undefined => {
    const value = new RegExp(`^\\s*${key} = (.+)$`, "m").exec(toml)?.[1];
    return value === undefined
      ? undefined
      : [JSON.parse(value) as string | string[]].flat().filter((item) => item !== "");
  };
  const flagsByKey = {
    root: "root",
    runroot: "runroot",
    storage_driver: "storage-driver",
    storage_option: "storage-opt",
  };
  return {
    networkDir: valuesOf("network_dir")?.[0],
    pluginDirs: valuesOf("plugin_dirs"),
    podmanFlags: Object.entries(flagsByKey).flatMap(([key, flag]) =>
      (valuesOf(key) ?? []).map((value) => `--${flag}=${value}`),
    ),
  };
}

/** Whether this verbose CRI status is CRI-O's. */
export function isCrio(info: Readonly<Record<string, string>>): boolean {
  return Object.hasOwn(JSON.parse(info["config"] ?? "{}") as object, "crio");
}
