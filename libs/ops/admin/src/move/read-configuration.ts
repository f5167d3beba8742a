// Reads the configuration of k3s or kubeadm from its files, or else from the cluster.
import { basename, dirname, join, resolve } from "node:path";
import { decodeText } from "@triarch/base";
import { ConfigFileError, readUserFile, readYamlFile } from "@triarch/config-file";
import {
  clusterOutcomes,
  effectiveK3sFlags,
  InvalidConfigurationError,
  type Inventory,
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
import { documentsOf, type Translation, translationOfCluster } from "@triarch/recovery";

const k3sRegistriesFile = "/etc/rancher/k3s/registries.yaml";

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
  const { k3sConfig, kubeadmConfig } = files;
  try {
    const none: Translation = { sources: [], outcomes: [] };
    const k3s = k3sConfig === undefined ? undefined : await readK3s(platform, k3sConfig);
    const main = k3s ?? (kubeadmConfig === undefined ? none : await readKubeadm(platform, kubeadmConfig));
    const k3sRegistries = files.k3sRegistries ?? registriesBeside(platform, k3sConfig, main);
    if (k3sRegistries === undefined) return main;
    const outcomes = [...main.outcomes, ...(await registriesOutcomes(platform, k3sRegistries))];
    return { ...main, sources: [...main.sources, k3sRegistries], outcomes };
  } catch (cause) {
    if (!(cause instanceof ConfigFileError || cause instanceof InvalidConfigurationError)) throw cause;
    throw new OperationError(cause.failure.code === "unreadable" ? "unreadable" : "usage", cause.message, { cause });
  }
}

/** k3s reads this file without a flag, unless `private-registry` names another. */
function registriesBeside(
  platform: Platform,
  k3sConfig: string | undefined,
  { k3sFlags }: Translation,
): string | undefined {
  if (k3sConfig === undefined || (k3sFlags?.get("private-registry")?.at(-1) ?? k3sRegistriesFile) !== k3sRegistriesFile)
    return undefined;
  const file = join(dirname(k3sConfig), basename(k3sRegistriesFile));
  return platform.files.existsSync(file) ? file : undefined;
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
  // k3s's installation creates no config.yaml. Any other path that is missing is a mistake.
  const isOptional =
    dropIns.length > 0 || (basename(main) === "config.yaml" && platform.files.existsSync(dirname(main)));
  const sources = isOptional && !platform.files.existsSync(main) ? dropIns : [main, ...dropIns];
  const options = { scalarsAsTyped: true, keepNulls: true, allowDuplicateKeys: true, platform };
  const documents = [];
  for (const file of sources) documents.push({ file, document: await readYamlFile(file, options) });
  return { distribution: "k3s", sources, outcomes: [], k3sFlags: k3sFlagsOfFiles(documents) };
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
  return readUserFile(file, { platform }).catch((error: ConfigFileError) => {
    throw error.failure.code === "unreadable" ? unreadable(file, error.cause) : error;
  });
}

function unreadable(path: string, cause: unknown): OperationError {
  const message = `${path}: cannot be read (${(cause as NodeJS.ErrnoException).code})`;
  return new OperationError("unreadable", message, { cause, remedy: "check the path and its permissions" });
}

/** The translation of files that come without a cluster. */
export function withoutCluster(files: Translation): Translation {
  const { k3sFlags, outcomes } = files;
  return k3sFlags === undefined ? files : { ...files, outcomes: [...k3sOutcomes(k3sFlags), ...outcomes] };
}

/** Completes what the files gave from the cluster's objects. */
export function withCluster(files: Translation, inventory: Inventory): Translation {
  const own = files.distribution === "kubeadm" ? undefined : recordedWith(files, inventory);
  const outcomes = [...(own?.outcomes ?? []), ...files.outcomes];
  const lacksRegistries = own?.distribution === "k3s" && files.sources.length === 0 && files.k3sFlags === undefined;
  const notes = lacksRegistries
    ? [note("registries.yaml", "k3s reads it without a flag; if it exists, pass --k3s-config")]
    : [];
  return {
    ...own,
    ...files,
    sources: [...(own?.sources ?? []), ...files.sources],
    outcomes: clusterOutcomes(inventory, [...outcomes, ...notes]),
  };
}

/** k3s's install script puts flags into the service's command line, where no file shows them. */
function recordedWith({ k3sFlags }: Translation, inventory: Inventory): Translation | undefined {
  if (k3sFlags === undefined) return translationOfCluster(inventory);
  const { node, flags = new Map<string, readonly string[]>() } = k3sFlagsOfNodes(inventory) ?? {};
  const sources = node === undefined ? [] : [`the annotation k3s.io/node-args of Node ${node}`];
  return { sources, outcomes: k3sOutcomes(effectiveK3sFlags(k3sFlags, flags)) };
}
