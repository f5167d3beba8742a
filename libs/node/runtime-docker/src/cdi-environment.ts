// The environment variables that CDI devices add. Docker gives them only to a container's first process, so they are
// also put into its configuration, from which exec and probes get theirs. Docker itself reports unusable specs.
import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import type { ContainerConfig } from "@triarch/cri";

interface Edits {
  readonly containerEdits?: { readonly env?: unknown } | null;
}

interface Spec extends Edits {
  readonly kind?: unknown;
  readonly devices?: unknown;
}

/** Further and larger files are not read. */
const filesMax = 4_096;
const fileBytesMax = 4 * 1024 * 1024;

/** A device's variable replaces the container's own, as it does in CDI. @param specDirs a later one takes precedence */
export async function withCdiEnvironment(
  config: ContainerConfig,
  specDirs: readonly string[],
): Promise<ContainerConfig> {
  const { cdiDevices = [] } = config;
  if (cdiDevices.length === 0) return config;
  const kinds = new Set(cdiDevices.map((name) => name.split("=", 1)[0] ?? ""));
  const byDevice = new Map<string, readonly string[]>();
  for (const file of await specFiles(specDirs)) {
    const spec = await readSpec(file, kinds).catch(() => undefined);
    if (!Array.isArray(spec?.devices)) continue;
    for (const device of spec.devices as readonly ((Edits & { readonly name?: unknown }) | null)[])
      byDevice.set(`${String(spec.kind)}=${String(device?.name)}`, [...envOf(spec), ...envOf(device)]);
  }
  const env = new Map(config.env.map(({ name, value }) => [name, value]));
  for (const entry of cdiDevices.flatMap((name) => byDevice.get(name) ?? [])) {
    const separator = entry.indexOf("=");
    if (separator > 0) env.set(entry.slice(0, separator), entry.slice(separator + 1));
  }
  return { ...config, env: [...env].map(([name, value]) => ({ name, value })) };
}

async function specFiles(directories: readonly string[]): Promise<readonly string[]> {
  const files: string[] = [];
  for (const directory of directories) {
    const names = await readdir(directory).catch(() => []);
    files.push(...names.filter((name) => /\.(json|yaml)$/.test(name)).map((name) => join(directory, name)));
  }
  return files.slice(0, filesMax);
}

/** @returns undefined if the file cannot be of one of these kinds */
async function readSpec(file: string, kinds: ReadonlySet<string>): Promise<Spec | null | undefined> {
  const stats = await stat(file);
  if (!stats.isFile() || stats.size > fileBytesMax) return undefined;
  const text = await readFile(file, "utf8");
  // JSON may escape the slash of a kind.
  if (![...kinds].some((kind) => text.includes(kind.split("/", 1)[0] ?? ""))) return undefined;
  if (file.endsWith(".json")) return JSON.parse(text) as Spec | null;
  const { parse } = await import("yaml");
  // A device's name is often a number. The check for repeated keys takes quadratic time, and Docker makes its own.
  return parse(text, { schema: "failsafe", uniqueKeys: false }) as Spec | null;
}

function envOf(edits: Edits | null): readonly string[] {
  const env = edits?.containerEdits?.env;
  return Array.isArray(env) ? env.filter((entry) => typeof entry === "string") : [];
}
