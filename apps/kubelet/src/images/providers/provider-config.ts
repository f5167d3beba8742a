// Reads Kubernetes' CredentialProviderConfig: one file, or all files of a folder in name order.
import { constants } from "node:fs";
import { join, resolve } from "node:path";
import * as z from "zod/mini";
import { ConfigFileError, readYamlFile, validate } from "@triarch/config-file";
import type { Platform } from "@triarch/platform";
import { cacheDurationMs } from "./plugin-response.ts";

const versions = ["v1", "v1beta1", "v1alpha1"] as const;
const protocolGroup = "credentialprovider.kubelet.k8s.io";

const isUnique = (items: readonly string[]): boolean => new Set(items).size === items.length;
const annotationKeys = z._default(z.array(z.string()), []);
/** A NUL cannot be passed to a program, and Node's error would quote the value. */
const argument = z.string().check(z.refine((text) => !text.includes("\0"), "must not contain a NUL character"));

const tokenAttributes = z
  .strictObject({
    serviceAccountTokenAudience: z.string().check(z.minLength(1, "must not be empty")),
    cacheType: z.enum(["Token", "ServiceAccount"]),
    requireServiceAccount: z.boolean(),
    requiredServiceAccountAnnotationKeys: annotationKeys,
    optionalServiceAccountAnnotationKeys: annotationKeys,
  })
  .check(
    z.refine(
      (given) => given.requireServiceAccount || given.requiredServiceAccountAnnotationKeys.length === 0,
      "requiredServiceAccountAnnotationKeys needs requireServiceAccount: true",
    ),
    z.refine(
      (given) =>
        isUnique([...given.requiredServiceAccountAnnotationKeys, ...given.optionalServiceAccountAnnotationKeys]),
      "an annotation key is repeated; list each once",
    ),
  );

const imagePattern = z
  .string()
  .check(
    z.regex(
      /^([\w*.-]+|\[[\da-f:]+\])(:\d+)?(\/[^\s*]*)?$/i,
      "must be HOST[:PORT][/PATH] without a scheme, with * only in the host, such as *.azurecr.io",
    ),
  );

const provider = z
  .strictObject({
    name: z.string().check(z.regex(/^(?!\.\.?$)[^/\s]+$/, "must be the name of a file in the plugin folder")),
    apiVersion: z.enum(versions.map((version) => `${protocolGroup}/${version}`)),
    matchImages: z.array(imagePattern).check(z.minLength(1, "must list an image pattern")),
    defaultCacheDuration: z
      .string()
      .check(z.refine((text) => cacheDurationMs(text) !== undefined, "must be a duration such as 12h, or 0s")),
    args: z._default(z.array(argument), []),
    env: z._default(z.array(z.strictObject({ name: argument, value: z._default(argument, "") })), []),
    tokenAttributes: z.optional(tokenAttributes),
  })
  .check(
    z.refine(
      (given) => given.tokenAttributes === undefined || given.apiVersion === `${protocolGroup}/v1`,
      `tokenAttributes needs apiVersion: ${protocolGroup}/v1`,
    ),
  );

const schema = z.strictObject({
  apiVersion: z.enum(versions.map((version) => `kubelet.config.k8s.io/${version}`)),
  kind: z.literal("CredentialProviderConfig"),
  providers: z.array(provider).check(z.minLength(1, "must list a provider")),
});

export interface ProviderConfig extends z.output<typeof provider> {
  /** The plugin's program. */
  readonly file: string;
}

/** @throws ConfigFileError also if a plugin is not an executable file in `binDir` */
export async function loadProviders(
  platform: Platform,
  { config, binDir }: { readonly config: string; readonly binDir: string },
): Promise<readonly ProviderConfig[]> {
  const providers: ProviderConfig[] = [];
  for (const source of await configFiles(platform, config)) {
    const document = validate(schema, await readYamlFile(source, { platform }), source);
    for (const [index, given] of document.providers.entries()) {
      const file = resolve(binDir, given.name);
      if (providers.some(({ name }) => name === given.name))
        throw invalid(source, `providers[${index}].name: an earlier provider has this name; keep one`);
      if (!(await isProgram(platform, file)))
        throw invalid(source, `providers[${index}].name: ${file} is not an executable file; install the plugin there`);
      providers.push({ ...given, file });
    }
  }
  return providers;
}

async function configFiles(platform: Platform, path: string): Promise<readonly string[]> {
  const entries = await platform.files.readdir(path).catch(() => undefined);
  if (entries === undefined) return [path];
  const names = entries.filter((name) => /\.(json|yaml|yml)$/.test(name)).sort();
  if (names.length === 0) throw invalid(path, "has no .json, .yaml or .yml file; add a CredentialProviderConfig");
  return names.map((name) => join(path, name));
}

async function isProgram({ files }: Platform, file: string): Promise<boolean> {
  try {
    await files.access(file, constants.X_OK);
    return (await files.stat(file)).isFile();
  } catch {
    return false;
  }
}

function invalid(file: string, problem: string): ConfigFileError {
  return new ConfigFileError(file, { code: "invalid", problems: [problem] });
}
