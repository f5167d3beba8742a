// Finds an image's credentials in Docker configuration files, which is also the format of pull secrets. Pure.
import { base64Bytes } from "@triarch/apimachinery";
import { decodeText, utf8Text, parseUntrustedJson } from "@triarch/base";
import type { RegistryCredentials } from "@triarch/cri";

interface AuthEntry {
  readonly username?: string;
  readonly password?: string;
  readonly auth?: string;
  readonly identitytoken?: string;
}

interface Repository {
  readonly host: string;
  readonly path: readonly string[];
}

/** A DNS name with a port. A longer host matches no entry, which bounds the cost of each comparison. */
const hostLengthMax = 260;
const dockerHub = "docker.io";
const dockerHubAliases = ["index.docker.io", "registry-1.docker.io"];

/**
 * @param file `.dockerconfigjson`, or the older `.dockercfg`
 * @returns the entries that match the image, the most specific first
 * @throws Error if the file is malformed. The message does not quote it.
 */
export function credentialsFor(image: string, file: Uint8Array): readonly RegistryCredentials[] {
  const repository = repositoryOf(image);
  return entriesOf(file, (registry) => matches(registry, repository));
}

/** The entries for all registries. @throws Error as `credentialsFor` does */
export function everyCredential(file: Uint8Array): readonly RegistryCredentials[] {
  return entriesOf(file, () => true);
}

function entriesOf(file: Uint8Array, isWanted: (registry: string) => boolean): readonly RegistryCredentials[] {
  try {
    const config = parseUntrustedJson(decodeText(file)) as { readonly auths?: Record<string, AuthEntry> };
    return Object.entries(config.auths ?? (config as Record<string, AuthEntry>))
      .filter(([registry]) => isWanted(registry))
      .sort(([left], [right]) => right.length - left.length)
      .map(([, entry]) => credentialsOf(entry))
      .filter(({ username, identityToken }) => username !== "" || identityToken !== undefined);
  } catch {
    throw new Error("it is not a valid Docker configuration");
  }
}

/** The image without its tag and digest, and with Docker Hub's defaults: `docker.io/library/nginx`. */
export function repositoryName(image: string): string {
  const { host, path } = repositoryOf(image);
  const isOfficial = host === dockerHub && path.length === 1;
  return [host, ...(isOfficial ? ["library"] : []), ...path].join("/");
}

/** Whether a credential provider's pattern matches. Its path is a prefix of the image's, also within a segment. */
export function matchesImage(pattern: string, image: string): boolean {
  const [host = "", ...path] = repositoryName(image).split("/");
  const [hostPattern = "", ...prefix] = withoutUrlParts(pattern).split("/");
  return matchesHost(canonical(hostPattern), host) && path.join("/").startsWith(prefix.join("/"));
}

/** `docker login` stores a registry as `https://HOST/v1/`. */
function withoutUrlParts(registry: string): string {
  return registry.replace(/^https?:\/\//, "").replace(/^([^/]+)\/v[12](\/|$)/, "$1/");
}

function credentialsOf({ username = "", password = "", auth = "", identitytoken }: AuthEntry): RegistryCredentials {
  const padded = auth.trim().padEnd(Math.ceil(auth.trim().length / 4) * 4, "=");
  const [, name = username, secret = password] = /^([^:]*):(.*)$/s.exec(utf8Text(base64Bytes(padded))) ?? [];
  return { username: name, password: secret, identityToken: identitytoken };
}

function repositoryOf(image: string): Repository {
  const [reference = ""] = image.split("@", 1);
  const tagOffset = reference.indexOf(":", reference.lastIndexOf("/") + 1);
  const parts = (tagOffset === -1 ? reference : reference.slice(0, tagOffset)).split("/");
  const hasHost = parts.length > 1 && /[.:]|^localhost$/.test(parts[0] ?? "");
  const [host = "", ...path] = hasHost ? parts : [dockerHub, ...parts];
  return { host: canonical(host), path };
}

/** The host must match, and the entry's path must be a prefix of the image's. */
function matches(registry: string, { host, path }: Repository): boolean {
  const [pattern = "", ...prefix] = withoutUrlParts(registry)
    .split("/")
    .filter((part) => part !== "");
  return matchesHost(canonical(pattern), host) && prefix.every((part, index) => part === path[index]);
}

/** `*` stands for part of one label or of the port. */
function matchesHost(pattern: string, host: string): boolean {
  if (host.length > hostLengthMax) return false;
  // The separators are kept, and so compared too.
  const globs = pattern.split(/([.:])/);
  const labels = host.split(/([.:])/);
  return globs.length === labels.length && globs.every((glob, index) => matchesGlob(glob, labels[index] ?? ""));
}

/** Never backtracks: the leftmost occurrence of each literal leaves the most room for the rest. */
function matchesGlob(glob: string, label: string): boolean {
  const [first = "", ...literals] = glob.split("*");
  const last = literals.pop();
  if (last === undefined) return glob === label;
  if (!label.startsWith(first)) return false;
  let offset = first.length;
  for (const literal of literals) {
    const found = label.indexOf(literal, offset);
    if (found === -1) return false;
    offset = found + literal.length;
  }
  return label.slice(offset).endsWith(last);
}

function canonical(host: string): string {
  return dockerHubAliases.includes(host) ? dockerHub : host;
}
