// Reads the `staticManifestsDir` of one admission plugin. The objects are validated like those of the API, and may
// depend on nothing in the cluster: no Service, no parameters, and no policy from elsewhere.
import { hash } from "node:crypto";
import { extname, join } from "node:path";
import {
  decodingErrorText,
  defaultObject,
  findKind,
  isReservedNameError,
  parseJson,
  readObject,
  type ResourceInfo,
  staticNameSuffix,
  strategyFor,
} from "@triarch/api";
import { fieldErrorText, isObject, type JsonObject, listAt, objectAt, textAt } from "@triarch/apimachinery";
import { decodeText, messageOf, utf8Text } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { StaticPlugin } from "../admission/plugins.ts";
import type { ConfiguredObject } from "../admission/static-objects.ts";
import { type ManifestObject, parseManifest } from "../manifests/parse-manifest.ts";

const kindsOf: Readonly<Record<StaticPlugin, readonly string[]>> = {
  ValidatingAdmissionWebhook: ["ValidatingWebhookConfiguration"],
  MutatingAdmissionWebhook: ["MutatingWebhookConfiguration"],
  ValidatingAdmissionPolicy: ["ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"],
  MutatingAdmissionPolicy: ["MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding"],
};
const extensions = [".yaml", ".yml", ".json"];
const directoryBytesMax = 16 * 1024 * 1024;

export interface StaticFiles {
  readonly files: readonly { readonly path: string; readonly content: Uint8Array }[];
  /** Of the contents, as kube-apiserver computes it. */
  readonly hash: string;
}

/** By resource, each sorted by name. */
export type StaticManifests = ReadonlyMap<string, readonly ConfiguredObject[]>;

/** @throws Error that names the directory */
export async function readStaticFiles({ files }: Platform, directory: string): Promise<StaticFiles> {
  const names = await files.readdir(directory).catch((cause: unknown) => {
    throw new Error(`staticManifestsDir: ${messageOf(cause)}; create the directory on every server`, { cause });
  });
  const found: StaticFiles["files"][number][] = [];
  let sizeBytes = 0;
  for (const name of names.filter((candidate) => extensions.includes(extname(candidate).toLowerCase())).sort()) {
    const path = join(directory, name);
    const stats = await files.stat(path);
    if (!stats.isFile() || stats.size === 0) continue;
    sizeBytes += stats.size;
    if (sizeBytes > directoryBytesMax) throw new Error(`${directory}: the files exceed ${directoryBytesMax} bytes`);
    found.push({ path, content: await files.readFile(path) });
  }
  const joined = Buffer.concat(found.flatMap(({ content }) => [content, Uint8Array.of(0)]));
  return { files: found, hash: found.length === 0 ? "" : `sha256:${hash("sha256", joined)}` };
}

/** @throws Error that names the file and the object */
export async function parseStaticFiles(
  platform: Platform,
  plugin: StaticPlugin,
  { files }: StaticFiles,
  signal: AbortSignal,
): Promise<StaticManifests> {
  const loaded = new Map<string, { path: string; name: string; resource: ResourceInfo; object: JsonObject }>();
  for (const { path, content } of files) {
    try {
      const text = decodeText(content);
      for (const manifest of (await parseManifest(platform, text, signal)) ?? []) {
        const key = `${manifest.kind} "${manifest.name}"`;
        if (loaded.has(key)) throw new Error(`${key} is also in ${loaded.get(key)?.path}`);
        loaded.set(key, { path, name: manifest.name, ...validated(plugin, manifest) });
      }
    } catch (cause) {
      throw new Error(`${path}: ${messageOf(cause)}`, { cause });
    }
  }
  for (const [key, { path, object }] of loaded) {
    const policyName = textAt(objectAt(object, "spec"), "policyName");
    if (policyName !== "" && !loaded.has(`${plugin} "${policyName}"`))
      throw new Error(`${path}: ${key} references policy "${policyName}", which is not in this directory`);
  }
  const byResource = new Map<string, ConfiguredObject[]>();
  for (const { name, resource, object } of [...loaded.values()].sort((left, right) =>
    left.name < right.name ? -1 : 1,
  )) {
    const others = byResource.get(resource.resource) ?? [];
    others.push({ name, object: () => object });
    byResource.set(resource.resource, others);
  }
  return byResource;
}

function validated(plugin: StaticPlugin, { apiVersion, kind, name, body }: ManifestObject) {
  const invalid = (problem: string): Error => new Error(`${kind} "${name}": ${problem}`);
  const resource = kindsOf[plugin].includes(kind) ? findKind(apiVersion, kind) : undefined;
  if (resource === undefined)
    throw invalid(`${plugin} takes only ${kindsOf[plugin].join(" and ")} of admissionregistration.k8s.io/v1`);
  if (!name.endsWith(staticNameSuffix)) throw invalid(`must have a name ending with "${staticNameSuffix}"`);
  const document = parseJson(utf8Text(body), { findDuplicates: false }).value;
  const { object, findings } = readObject(resource, isObject(document) ? document : {});
  const undecodable = decodingErrorText(findings, true);
  if (undecodable !== undefined) throw invalid(undecodable);
  defaultObject(resource, object);
  const errors = strategyFor(resource).validateCreate(object, { nowMs: 0 });
  const problems = [
    ...errors.filter((error) => !isReservedNameError(error)).map(fieldErrorText),
    ...dependencies(object),
  ];
  if (problems.length > 0) throw invalid(problems.join("; "));
  return { resource, object };
}

function dependencies(object: JsonObject): readonly string[] {
  const spec = objectAt(object, "spec") ?? {};
  const usesService = listAt(object, "webhooks")
    .filter(isObject)
    .some((webhook) => objectAt(webhook, "clientConfig")?.["service"] !== undefined);
  return [
    ...["paramKind", "paramRef"].filter((field) => spec[field] !== undefined).map((field) => `spec.${field}`),
    ...(usesService ? ["clientConfig.service"] : []),
  ].map((field) => `${field} is not supported for static manifests`);
}
