// Reads --config and the drop-ins of --config-dir into the flags that were not given.
import { join } from "node:path";
import type { Command } from "commander";
import {
  isObject,
  type JsonObject,
  type JsonValue,
  kubeletFlagFields,
  kubeletRemedies,
  kubeletStatedFields,
} from "@triarch/apimachinery";
import { assertDefined, messageOf } from "@triarch/base";
import { ConfigFileError, readYamlFile } from "@triarch/config-file";
import type { Platform } from "@triarch/platform";

export interface ConfigFlags {
  readonly config?: string;
  readonly configDir?: string;
  readonly defaultFlags?: string;
}

const header = { apiVersion: "kubelet.config.k8s.io/v1beta1", kind: "KubeletConfiguration" };

/** @returns a warning for each file and field that is passed over. @throws ConfigFileError that names the fields */
export async function applyConfig(platform: Platform, command: Command): Promise<readonly string[]> {
  const { config, configDir, defaultFlags = "" } = command.opts<ConfigFlags>();
  const listed = configDir ? await filesBelow(platform, configDir) : [];
  const dropIns = listed.filter((file) => file.endsWith(".conf"));
  const skipped = listed.filter((file) => !dropIns.includes(file));
  const warnings = skipped.map((file) => `${file} is not read; give it a name that ends in .conf`);
  let merged: JsonObject = {};
  for (const file of config ? [config, ...dropIns] : dropIns)
    merged = merge(merged, await readFields(platform, command, file));
  for (const field of Object.keys(merged)) {
    const flag = flagOf(command, merged, field);
    if (flag === undefined) continue;
    const isGiven = command.getOptionValueSource(flag.key) === "cli" && !defaultFlags.split(",").includes(flag.name);
    if (isGiven) warnings.push(`the flag ${flag.name} takes precedence over the field ${field}; remove one of them`);
    else command.setOptionValueWithSource(flag.key, flag.value, "config");
  }
  return warnings;
}

/** In the order of their names, with those of subfolders. */
async function filesBelow(platform: Platform, folder: string): Promise<readonly string[]> {
  const entries = await platform.files
    .readdir(folder, { withFileTypes: true })
    .catch((error: NodeJS.ErrnoException) => {
      const problems = [`cannot be read (${error.code}); create the folder, or correct --config-dir`];
      throw new ConfigFileError(folder, { code: "unreadable", problems });
    });
  const files: string[] = [];
  for (const entry of entries.sort((left, right) => (left.name < right.name ? -1 : 1))) {
    const path = join(folder, entry.name);
    files.push(...(entry.isDirectory() ? await filesBelow(platform, path) : [path]));
  }
  return files;
}

async function readFields(platform: Platform, command: Command, file: string): Promise<JsonObject> {
  const document = (await readYamlFile(file, { platform })) as JsonValue;
  const { apiVersion, kind, ...fields }: JsonObject = isObject(document) ? document : {};
  const problems =
    apiVersion === header.apiVersion && kind === header.kind
      ? Object.keys(fields).flatMap((field) => problemsOf(command, fields, field))
      : [`needs apiVersion: ${header.apiVersion} and kind: ${header.kind}`];
  if (problems.length > 0) throw new ConfigFileError(file, { code: "invalid", problems });
  return fields;
}

function problemsOf(command: Command, fields: JsonObject, field: string): readonly string[] {
  if (field === "port" && fields[field] === Number(command.getOptionValue("port"))) return [];
  if (!kubeletFlagFields.has(field)) return withoutEffect(field, fields[field]);
  try {
    flagOf(command, fields, field);
    return [];
  } catch (error) {
    return [`${field} is invalid. ${messageOf(error)}`];
  }
}

function withoutEffect(path: string, value: JsonValue | undefined): readonly string[] {
  if (isObject(value)) return Object.entries(value).flatMap(([key, item]) => withoutEffect(`${path}.${key}`, item));
  const allowed = kubeletStatedFields.get(path);
  if (allowed !== undefined)
    return allowed.includes(value) ? [] : [`${path} can only be ${allowed.join(" or ")}; change or remove it`];
  return [`${path.slice(0, 100)} is not supported; ${kubeletRemedies.get(path) ?? "remove it"}`];
}

/** @throws Error from the flag's parser */
function flagOf(command: Command, fields: JsonObject, field: string) {
  const [name, spell] = kubeletFlagFields.get(field) ?? [];
  const text = spell?.(fields[field], fields);
  if (name === undefined || text === undefined) return undefined;
  const option = assertDefined(
    command.options.find(({ long }) => long === `--${name}`),
    "each field has a flag",
  );
  return { name, key: option.attributeName(), value: option.parseArg?.<unknown>(text, undefined) ?? text };
}

/** As in Kubernetes, mappings merge by key, and a later list replaces an earlier one. */
function merge(earlier: JsonObject, later: JsonObject): JsonObject {
  const entries = Object.entries(later).map(([field, value]) => {
    const before = earlier[field];
    return [field, isObject(before) && isObject(value) ? { ...before, ...value } : value] as const;
  });
  return { ...earlier, ...Object.fromEntries(entries) };
}
