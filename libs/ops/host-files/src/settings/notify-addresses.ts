// The settings notify and heartbeat-url. Their URLs are secrets, so each setting is a file, which only the servers and
// the encrypted backups have. No message quotes a URL.
import { hash, scryptSync } from "node:crypto";
import { decodeText, utf8 } from "@triarch/base";
import type { SettingName } from "@triarch/plans";
import { messageOf, usageError } from "@triarch/reporting";

export type AddressSetting = "notify" | "heartbeat-url";

export type Receiver = {
  /** Changes with the URL. */
  readonly id: string;
  /** Its kind and host, for messages. */
  readonly label: string;
  readonly url: string;
} & (
  | { readonly kind: "webhook" | "alertmanager" | "ntfy" | "slack" | "heartbeat" }
  | { readonly kind: "mail"; readonly from: string; readonly to: readonly string[] }
);

const receiversMax = { notify: 8, "heartbeat-url": 1 };
const schemes =
  "begin it with https:// for a webhook, or with alertmanager+https://, ntfy+https://, slack+https://, smtp:// or smtps://";
/** These services would reject or misread a webhook's body, so their URLs work as they are copied. */
const kindsByHost = new Map<string, "ntfy" | "slack">([
  ["ntfy.sh", "ntfy"],
  ["hooks.slack.com", "slack"],
]);

export function isAddressSetting(name: SettingName): name is AddressSetting {
  return name === "notify" || name === "heartbeat-url";
}

export function looksLikeUrl(value: string): boolean {
  return value.includes("://");
}

/** One URL on each line; `#` begins a comment line. @throws OperationError "usage" */
export function parseReceivers(name: AddressSetting, content: Uint8Array): readonly Receiver[] {
  const lines = addressLines(name, content);
  if (lines.length === 0) throw usageError(`${name} has no URL`, `pass "" to turn it off`);
  if (lines.length > receiversMax[name])
    throw usageError(`${name} has ${lines.length} URLs`, `give at most ${receiversMax[name]}`);
  return lines.map((line, i) => {
    const fail = (problem: string, remedy: string): never => {
      throw usageError(`${name}: ${lines.length === 1 ? "the URL" : `URL ${i + 1}`} ${problem}`, remedy);
    };
    return parseReceiver(name, line, fail);
  });
}

/**
 * The file that `config set` stores. Every reader of the Cluster object sees its digest, so it includes a slow hash of the
 * URLs, without which that digest would be a quick test for a guessed password.
 * @throws OperationError "usage"
 */
export function packReceivers(name: AddressSetting, content: Uint8Array): Uint8Array {
  parseReceivers(name, content);
  const text = addressLines(name, content).join("\n");
  return utf8(`${text}\n# ${scryptSync(text, name, 16).toString("hex")}\n`);
}

function addressLines(name: AddressSetting, content: Uint8Array): readonly string[] {
  let text: string;
  try {
    text = decodeText(content);
  } catch (error) {
    throw usageError(`${name}: ${messageOf(error)}`);
  }
  const lines = text.split("\n").map((line) => line.trim().replace(/^(["'])(.*)\1$/, "$2"));
  return [...new Set(lines.filter((line) => line !== "" && !line.startsWith("#")))];
}

type Fail = (problem: string, remedy: string) => never;

function parseReceiver(name: AddressSetting, line: string, fail: Fail): Receiver {
  const [, prefix = "", rest = line] = /^(alertmanager|ntfy|slack)\+(https?:.*)$/i.exec(line) ?? [];
  const url = URL.parse(rest);
  const encode = "percent-encode special characters in a user name or password, such as %23 for # and %25 for %";
  if (!looksLikeUrl(line)) return fail("has no scheme", name === "notify" ? schemes : "begin it with https://");
  if (/[\s\p{C}]/u.test(line)) return fail("contains a space or an invisible character", "give each URL its own line");
  if (url === null || url.hostname === "" || line.includes("#") || !hasDecodableCredentials(url))
    return fail("is not valid", encode);
  const known = (kind: string) => ({ id: hash("sha256", line).slice(0, 16), label: `${kind} at ${url.host}` });
  const isHttp = url.protocol === "http:" || url.protocol === "https:";
  if (name === "heartbeat-url") {
    if (!isHttp || prefix !== "") return fail("has an unknown scheme", "begin it with https:// or http://");
    return { ...known("heartbeat"), kind: "heartbeat", url: url.href };
  }
  if (url.protocol === "smtp:" || url.protocol === "smtps:")
    return { ...known("mail"), kind: "mail", url: url.href, ...mailAddresses(url, fail) };
  if (!isHttp) return fail("has an unknown scheme", schemes);
  const named = (["alertmanager", "ntfy", "slack"] as const).find((kind) => kind === prefix.toLowerCase());
  const kind = named ?? kindsByHost.get(url.hostname) ?? "webhook";
  if (kind === "ntfy" && !/\/[\w-]{1,64}$/.test(url.pathname))
    return fail("does not end with a topic", "write it as ntfy+https://HOST/TOPIC");
  if (kind === "alertmanager") url.pathname = `${url.pathname.replace(/(\/api\/v2\/alerts)?\/?$/, "")}/api/v2/alerts`;
  return { ...known(kind), kind, url: url.href };
}

function hasDecodableCredentials({ username, password }: URL): boolean {
  try {
    decodeURIComponent(`${username}:${password}`);
    return true;
  } catch {
    return false;
  }
}

function mailAddresses(url: URL, fail: Fail): { readonly from: string; readonly to: readonly string[] } {
  const example = "write it as smtp://USER:PASSWORD@HOST:587?from=ADDRESS&to=ADDRESS";
  // A plus sign is part of many addresses, and a space of none.
  const query = new URLSearchParams(url.search.replaceAll("+", "%2B"));
  if (query.keys().some((key) => key !== "from" && key !== "to") || url.pathname.length > 1)
    return fail("has a path, or a parameter other than from and to", example);
  const to = query.getAll("to").flatMap((list) => list.split(","));
  const user = decodeURIComponent(url.username);
  const from = query.get("from") ?? (user.includes("@") ? user : to[0]);
  if (from === undefined || to.length === 0) return fail("names no recipient", example);
  if (![from, ...to].every((address) => /^[^\s\p{C}@<>,;"]+@[^\s\p{C}@<>,;"]+$/u.test(address)))
    return fail("has an invalid mail address", example);
  return { from, to };
}
