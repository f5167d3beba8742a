// Finds an image's credentials in Docker configuration files, which is also the format of pull secrets. Pure.
import { base64Bytes } from "@triarch/apimachinery";
import { decodeText, utf8Text } from "@triarch/base";
import type { RegistryCredentials } from "@triarch/cri";

interface AuthEntry {
  readonly username?: string;
  readonly password?: string;
  readonly auth?: string;
  readonly identitytoken?: string;
}

const dockerHub = "docker.io";
const dockerHubAliases = ["index.docker.io", "registry-1.docker.io"];

/**
 * @param file `.dockerconfigjson`, or the older `.dockercfg`
 * @returns the entries that match the image, the most specific first
 * @throws Error if the file is malformed. The message does not quote it.
 */
export function credentialsFor(image: string, file: Uint8Array): readonly RegistryCredentials[] {
  try {
    const config = JSON.parse(decodeText(file)) as { readonly auths?: Record<string, AuthEntry> };
    return Object.entries(config.auths ?? (config as Record<string, AuthEntry>))
      .filter(([registry]) => matches(registry, image))
      .sort(([left], [right]) => right.length - left.length)
      .map(([, entry]) => credentialsOf(entry))
      .filter(({ username, identityToken }) => username !== "" || identityToken !== undefined);
  } catch {
    throw new Error("it is not a valid Docker configuration");
  }
}

function credentialsOf({ username = "", password = "", auth = "", identitytoken }: AuthEntry): RegistryCredentials {
  const padded = auth.trim().padEnd(Math.ceil(auth.trim().length / 4) * 4, "=");
  const [, name = username, secret = password] = /^([^:]*):(.*)$/s.exec(utf8Text(base64Bytes(padded))) ?? [];
  return { username: name, password: secret, identityToken: identitytoken };
}

/** The host must match, where `*` stands for part of one label, and the entry's path must be a prefix of the image's. */
function matches(registry: string, image: string): boolean {
  const [pattern = "", ...prefix] = registry
    .replace(/^https?:\/\//, "")
    .replace(/^([^/]+)\/v[12](\/|$)/, "$1/")
    .split("/")
    .filter((part) => part !== "");
  const parts = image.replace(/@.*|:[^/]*$/, "").split("/");
  const hasHost = parts.length > 1 && /[.:]|^localhost$/.test(parts[0] ?? "");
  const [host = "", ...path] = hasHost ? parts : [dockerHub, ...parts];
  const hostPattern = canonical(pattern)
    .replaceAll(/[^\w*-]/g, "\\$&")
    .replaceAll(/\*+/g, "[^.:]*");
  return new RegExp(`^${hostPattern}$`).test(canonical(host)) && prefix.every((part, index) => part === path[index]);
}

function canonical(host: string): string {
  return dockerHubAliases.includes(host) ? dockerHub : host;
}
