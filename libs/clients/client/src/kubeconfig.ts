// Reads and writes kubeconfig files.
import { dirname, resolve } from "node:path";
import { stringify } from "yaml";
import { decodeText } from "@triarch/base";
import { parseYaml } from "@triarch/config-file";
import type { Platform, WithPlatform } from "@triarch/platform";
import type { ClusterAccess } from "./cluster-access.ts";
import { accessOf, entryNamed, fail, fieldsOf, serversExtension, stringOf, type Fields } from "./kubeconfig-entries.ts";

/** Reads the current context of a file. @throws Error that names the file and the field */
export function loadKubeconfig(file: string, { platform }: WithPlatform): Promise<ClusterAccess> {
  return readKubeconfig(file, () => undefined, { platform });
}

/** Like `loadKubeconfig`, for content that was already read. Paths inside are relative to `file`. */
export function parseKubeconfig(text: string, file: string, { platform }: WithPlatform): Promise<ClusterAccess> {
  return interpret(platform, text, file, () => undefined);
}

/** Like `loadKubeconfig`, and reports each file before it is read. */
export async function readKubeconfig(
  file: string,
  beforeRead: (path: string) => void,
  { platform }: WithPlatform,
): Promise<ClusterAccess> {
  beforeRead(file);
  return interpret(platform, await platform.files.readFile(file), file, beforeRead);
}

async function interpret(
  platform: Platform,
  content: string | Uint8Array,
  file: string,
  beforeRead: (path: string) => void,
): Promise<ClusterAccess> {
  const directory = dirname(file);
  const read = (field: string, relativePath: string): Promise<string> => {
    const path = resolve(directory, relativePath);
    beforeRead(path);
    return platform.files
      .readFile(path)
      .then(decodeText, (error: unknown) => fail(`${field}: ${(error as Error).message}`));
  };
  const document = parseYaml(content, `kubeconfig ${file}`, { allowDuplicateKeys: true, keepNulls: true });
  try {
    const root = fieldsOf(document) ?? fail("not a YAML mapping");
    const entry = (kind: string, name: string): Fields =>
      fieldsOf((entryNamed(root[`${kind}s`], name) ?? fail(`${kind}s has no "${name}"`))[kind]) ?? {};
    const context = entry("context", stringOf(root["current-context"]) ?? fail("current-context is missing"));
    const cluster = entry("cluster", stringOf(context["cluster"]) ?? fail("the context has no cluster"));
    const userName = stringOf(context["user"]);
    return await accessOf(cluster, userName === undefined ? {} : entry("user", userName), { directory, read });
  } catch (error) {
    throw new Error(`kubeconfig ${file}: ${(error as Error).message}`, { cause: error });
  }
}

/** A kubeconfig with one context and an inline certificate or token. `server` is what kubectl uses; `access.servers` goes in the extension. */
export function renderKubeconfig(
  names: { cluster: string; user: string },
  server: string,
  access: ClusterAccess,
): string {
  const base64 = (pem: string): string => Buffer.from(pem, "utf8").toString("base64");
  return stringify({
    apiVersion: "v1",
    kind: "Config",
    "current-context": names.cluster,
    clusters: [
      {
        name: names.cluster,
        cluster: {
          server,
          ...(access.caPem === undefined ? {} : { "certificate-authority-data": base64(access.caPem) }),
          ...(access.insecureSkipTlsVerify ? { "insecure-skip-tls-verify": true } : {}),
          extensions: [{ name: serversExtension, extension: { replaces: server, servers: [...access.servers] } }],
        },
      },
    ],
    contexts: [{ name: names.cluster, context: { cluster: names.cluster, user: names.user } }],
    users: [
      {
        name: names.user,
        user: {
          ...(access.clientCertificatePem === undefined
            ? {}
            : { "client-certificate-data": base64(access.clientCertificatePem) }),
          ...(access.clientKeyPem === undefined ? {} : { "client-key-data": base64(access.clientKeyPem) }),
          ...(access.token === undefined ? {} : { token: access.token }),
        },
      },
    ],
  });
}
