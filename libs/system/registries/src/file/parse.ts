// Reads k3s's registries.yaml. No message quotes a value, because any line may hold a password.
import { createPrivateKey, X509Certificate } from "node:crypto";
import { RE2JS } from "re2js";
import * as z from "zod/mini";
import { decodeText } from "@triarch/base";
import { ConfigFileError, parseYaml, validate } from "@triarch/config-file";
import { canonicalHost, endpointUrl, isHost } from "./registries.ts";
import type { Credentials, HostConfig, Mirror, Registries, TlsConfig } from "./registries.ts";

const text = z.nullish(z.string());
const mirrorSchema = z.strictObject({
  endpoint: z.nullish(z.array(z.string())),
  rewrite: z.nullish(z.record(z.string(), z.string())),
});
const authSchema = z.strictObject({ username: text, password: text, auth: text, identity_token: text });
const tlsSchema = z.strictObject({ ca_file: text, cert_file: text, key_file: text, insecure_skip_verify: text });
const configSchema = z.strictObject({ auth: z.nullish(authSchema), tls: z.nullish(tlsSchema) });
const section = z.nullish(z.record(z.string(), z.unknown()));
const fileSchema = z.strictObject({ mirrors: section, configs: section });

/** Of all rewrites together. An ordinary one has about 30. */
const rewriteInstructionsMax = 100_000;

type ReadFile = (path: string) => Promise<Uint8Array>;

/** @throws ConfigFileError */
export async function parseRegistries(content: Uint8Array, file: string, read: ReadFile): Promise<Registries> {
  const document = parseYaml(content, file, { scalarsAsTyped: true, keepNulls: true });
  const sections = validate(fileSchema, document ?? {}, file);
  const budget = { instructions: rewriteInstructionsMax };
  const mirrors = entriesOf(sections.mirrors ?? {}, `${file}: mirrors`).map((entry) => mirrorOf(entry, budget));
  const configs: HostConfig[] = [];
  for (const { host, value, label } of entriesOf(sections.configs ?? {}, `${file}: configs`)) {
    const given = validate(configSchema, value, label);
    const auth = credentialsOf(given.auth ?? {}, label);
    if (host === "*" && auth !== undefined)
      throw invalid(label, "auth: would be sent to any registry that a pod names; put it under the registry's host");
    configs.push({ host, auth, tls: await tlsOf(given.tls ?? {}, label, read) });
  }
  return { mirrors, configs };
}

interface Entry {
  readonly host: string;
  readonly value: unknown;
  /** Begins each message about it. */
  readonly label: string;
}

function entriesOf(byHost: Readonly<Record<string, unknown>>, sectionLabel: string): readonly Entry[] {
  const entries = new Map<string, Entry>();
  for (const [index, [key, given]] of Object.entries(byHost).entries()) {
    // k3s documents https://index.docker.io/v2 as a key, and `docker login` writes /v1/.
    const host = canonicalHost(key.replace(/^https?:\/\//, "").replace(/(\/v[12])?\/?$/, ""));
    if (host !== "*" && !isHost(host))
      throw invalid(sectionLabel, `key ${index + 1} must be HOST, HOST:PORT or "*", without a path other than /v2`);
    const entry = { host, value: given ?? {}, label: `${sectionLabel}["${host}"]` };
    const previous = entries.get(host) ?? entry;
    if (JSON.stringify(previous.value) !== JSON.stringify(entry.value))
      throw invalid(entry.label, "two keys name this registry, with different values; keep one");
    entries.set(host, entry);
  }
  return [...entries.values()];
}

function mirrorOf({ host, value, label }: Entry, budget: { instructions: number }): Mirror {
  const { endpoint, rewrite } = validate(mirrorSchema, value, label);
  const endpoints = (endpoint ?? []).map((given, index) => {
    const url = endpointUrl(given);
    if (url !== undefined) return url;
    throw invalid(label, `endpoint[${index}]: must be a URL such as https://HOST:5000; credentials belong in configs`);
  });
  const rewrites = Object.entries(rewrite ?? {}).map(([pattern, replacement], index) => {
    const size = programSizeOf(pattern);
    if (size === undefined)
      throw invalid(label, `rewrite: key ${index + 1} must be a regular expression in Go's syntax`);
    budget.instructions -= size;
    if (budget.instructions >= 0) return { pattern, replacement };
    throw invalid(label, "rewrite: the file's regular expressions are too large together; use fewer repetitions");
  });
  if (rewrites.length > 0 && endpoints.length === 0)
    throw invalid(label, "rewrite: applies only to listed endpoints; add one under endpoint");
  return { host, endpoints: [...new Set(endpoints)], rewrites };
}

function credentialsOf(given: z.infer<typeof authSchema>, label: string): Credentials | undefined {
  const identityToken = given.identity_token || undefined;
  if (given.username && given.password === null)
    throw invalid(label, "auth.password: is empty; put it in quotes if it begins with #, or is ~ or null");
  if (given.username) return { username: given.username, password: given.password ?? "", identityToken };
  if (given.password) throw invalid(label, "auth.password: needs a username");
  if (!given.auth) return identityToken === undefined ? undefined : { username: "", password: "", identityToken };
  const decoded = /^[\w+/=\s-]+$/.test(given.auth) ? Buffer.from(given.auth, "base64").toString() : "";
  // `echo USER:PASSWORD | base64` encodes a newline too.
  const [, username, password = ""] = /^([^:]+):(.*)\r?\n?$/.exec(decoded) ?? [];
  if (username === undefined) throw invalid(label, "auth.auth: must be USERNAME:PASSWORD in Base64");
  return { username, password, identityToken };
}

async function tlsOf(given: z.infer<typeof tlsSchema>, label: string, read: ReadFile): Promise<TlsConfig | undefined> {
  const load = async (field: keyof typeof given, what: string, normalize: (pem: string) => string) => {
    const path = given[field];
    if (!path) return undefined;
    const content = await read(path).catch((error: unknown) => {
      throw error instanceof ConfigFileError ? invalid(label, `tls.${field}: ${error.failure.problems[0]}`) : error;
    });
    try {
      return normalize(decodeText(content));
    } catch {
      throw invalid(label, `tls.${field}: must be a file with ${what} in PEM format`);
    }
  };
  const ca = await load("ca_file", "certificates", certificatesIn);
  const cert = await load("cert_file", "a certificate", certificatesIn);
  const key = await load("key_file", "an unencrypted private key", privateKeyIn);
  const client = cert === undefined || key === undefined ? undefined : { cert, key };
  if (client === undefined && (cert ?? key) !== undefined)
    throw invalid(label, "tls: cert_file and key_file need each other");
  if (client !== undefined && !new X509Certificate(client.cert).checkPrivateKey(createPrivateKey(client.key)))
    throw invalid(label, "tls.key_file: is not the key of the first certificate in cert_file");
  // k3s reads YAML 1.1, which has more spellings.
  const spelled = given.insecure_skip_verify ?? "false";
  const skipsVerify = /^(true|yes|on)$/i.test(spelled);
  if (!skipsVerify && !/^(false|no|off)$/i.test(spelled))
    throw invalid(label, "tls.insecure_skip_verify: must be true or false");
  return ca === undefined && client === undefined && !skipsVerify ? undefined : { ca, client, skipsVerify };
}

/** Nothing else in the file travels, such as a CA's key. */
function certificatesIn(pem: string): string {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  if (blocks === null) throw new Error("no certificate");
  return blocks.map((block) => new X509Certificate(block).toString()).join("");
}

function privateKeyIn(pem: string): string {
  return createPrivateKey(pem).export({ type: "pkcs8", format: "pem" });
}

function programSizeOf(pattern: string): number | undefined {
  try {
    return RE2JS.compile(pattern).programSize();
  } catch {
    return undefined;
  }
}

function invalid(label: string, problem: string): ConfigFileError {
  return new ConfigFileError(label, { code: "invalid", problems: [problem] });
}
