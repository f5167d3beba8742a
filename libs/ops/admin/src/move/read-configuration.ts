// Reads the configuration of k3s or kubeadm from its files, or else from the cluster.
import { join, resolve } from "node:path";
import { decodeText } from "@triarch/base";
import { ConfigFileError, readYamlFile } from "@triarch/config-file/internal";
import {
  clusterOutcomes,
  InvalidConfigurationError,
  type Inventory,
  type K3sFlags,
  k3sFlagsOfFiles,
  k3sFlagsOfNodes,
  k3sOutcomes,
  kubeadmOutcomes,
  noEquivalent,
  note,
  type Outcome,
  set,
} from "@triarch/migration";
import { isCode, OperationError, usageError } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";
import { documentsOf, type Translation, translationOfCluster } from "@triarch/recovery/internal";

export interface ConfigurationFiles {
  readonly k3sConfig?: string | undefined;
  readonly k3sRegistries?: string | undefined;
  readonly kubeadmConfig?: string | undefined;
}

/** @throws OperationError "unreadable" | "usage" */
export async function readConfigurationFiles(
  files: ConfigurationFiles,
  { platform }: WithPlatform,
): Promise<Translation> {
  const { k3sConfig, k3sRegistries, kubeadmConfig } = files;
  try {
    const none: Translation = { sources: [], outcomes: [] };
    const k3s = k3sConfig === undefined ? undefined : await readK3s(platform, k3sConfig);
    const main = k3s ?? (kubeadmConfig === undefined ? none : await readKubeadm(platform, kubeadmConfig));
    if (k3sRegistries === undefined) return main;
    const outcomes = [...main.outcomes, ...(await registriesOutcomes(platform, k3sRegistries))];
    return { ...main, sources: [...main.sources, k3sRegistries], outcomes };
  } catch (cause) {
    if (!(cause instanceof ConfigFileError || cause instanceof InvalidConfigurationError)) throw cause;
    throw new OperationError(cause.failure.code === "unreadable" ? "unreadable" : "usage", cause.message, { cause });
  }
}

async function readK3s(platform: Platform, main: string): Promise<Translation> {
  const folder = `${main}.d`;
  const names = await platform.files.readdir(folder).catch((error: unknown) => {
    if (isCode(error, "ENOENT") || isCode(error, "ENOTDIR")) return [];
    throw unreadable(folder, error);
  });
  const dropIns = names
    .filter((name) => /\.ya?ml$/i.test(name))
    .toSorted()
    .map((name) => join(folder, name));
  // k3s also starts with only drop-ins.
  const sources = dropIns.length > 0 && !platform.files.existsSync(main) ? dropIns : [main, ...dropIns];
  const options = { scalarsAsTyped: true, keepNulls: true, allowDuplicateKeys: true, platform };
  const documents = [];
  for (const file of sources) documents.push({ file, document: await readYamlFile(file, options) });
  const k3sFlags = k3sFlagsOfFiles(documents);
  return { distribution: "k3s", sources, outcomes: k3sOutcomes(k3sFlags), k3sFlags };
}

async function readKubeadm(platform: Platform, file: string): Promise<Translation> {
  const content = await readBytes(platform, file);
  return {
    distribution: "kubeadm",
    sources: [file],
    outcomes: kubeadmOutcomes(file, documentsOf(textOf(content, file), file)),
  };
}

function textOf(content: Uint8Array, file: string): string {
  try {
    return decodeText(content);
  } catch {
    throw usageError(`${file}: is not valid UTF-8 or UTF-16`, "save it as UTF-8");
  }
}

/** The file is named and never copied, because it has passwords. */
async function registriesOutcomes(platform: Platform, file: string): Promise<Outcome[]> {
  const { packRegistries } = await import("@triarch/registries");
  try {
    await packRegistries(platform, file, await readBytes(platform, file));
    return [set("registries.yaml", "private-registry", resolve(file))];
  } catch (error) {
    if (!(error instanceof ConfigFileError) || error.failure.code === "syntax") throw error;
    return error.message.split("\n").map((problem) => noEquivalent("registries.yaml", problem));
  }
}

function readBytes(platform: Platform, file: string): Promise<Uint8Array> {
  return platform.files.readFile(file).catch((error: unknown) => {
    throw unreadable(file, error);
  });
}

function unreadable(path: string, cause: unknown): OperationError {
  const message = `${path}: cannot be read (${(cause as NodeJS.ErrnoException).code})`;
  return new OperationError("unreadable", message, { cause, remedy: "check the path and its permissions" });
}

/** Completes what the files gave from the cluster's objects. */
export function withCluster(files: Translation, inventory: Inventory): Translation {
  const own = files.distribution === undefined ? translationOfCluster(inventory) : undefined;
  const outcomes = [...(own?.outcomes ?? []), ...files.outcomes, ...commandLineNotes(files.k3sFlags, inventory)];
  return {
    ...own,
    ...files,
    sources: [...(own?.sources ?? []), ...files.sources],
    outcomes: clusterOutcomes(inventory, outcomes),
  };
}

/** k3s's install script puts flags into the service's command line, where no file shows them. */
function commandLineNotes(fromFiles: K3sFlags | undefined, inventory: Inventory): Outcome[] {
  const { node, flags } = k3sFlagsOfNodes(inventory) ?? {};
  if (fromFiles === undefined || flags === undefined) return [];
  const missing = [...flags.keys()].filter(
    (name) => !fromFiles.has(name) && name !== "config" && /^[\w-]{1,64}$/.test(name),
  );
  return missing.map((name) =>
    note(name, `Node ${node} has this flag, and the file does not; add it, or omit --k3s-config`),
  );
}
