// Translates the proxy variables, as curl and Go read them, into the narrower syntax of Node's agents.
import { isIP, isIPv4 } from "node:net";

const alwaysDirectDefault = ["localhost", "127.0.0.0/8", "::1", "svc", "cluster.local"];

/** A proxy variable is unusable. The message omits its value, which may hold a password. */
class ProxySettingError extends Error {
  override readonly name = "ProxySettingError";
  readonly failure: { readonly code: "invalidProxy"; readonly variable: string };
  constructor(variable: string) {
    super(`${variable} is not the URL of an HTTP or HTTPS proxy; set it like http://proxy.example.com:3128`);
    this.failure = { code: "invalidProxy", variable };
  }
}

/** @throws ProxySettingError */
export function proxyEnvOf(
  protocol: "http:" | "https:",
  env: NodeJS.ProcessEnv,
  alwaysDirect: readonly string[] = alwaysDirectDefault,
): NodeJS.ProcessEnv {
  const variable = protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY";
  const proxy = readVariable(env, variable);
  if (proxy === "") return {};
  const url = URL.parse(proxy.includes("://") ? proxy : `http://${proxy}`);
  if (url === null || !["http:", "https:"].includes(url.protocol)) throw new ProxySettingError(variable);
  const entries = readVariable(env, "NO_PROXY").split(/[\s,]+/);
  const direct = [...alwaysDirect, ...entries.filter((entry) => entry !== "")];
  return { [variable]: url.href, NO_PROXY: direct.flatMap(translateEntry).join(",") };
}

function readVariable(env: NodeJS.ProcessEnv, name: string): string {
  return (env[name.toLowerCase()] || env[name] || "").trim();
}

/** Node matches subdomains only after a leading dot, and takes `FIRST-LAST` in place of a CIDR. */
function translateEntry(entry: string): string[] {
  const [, address = "", prefixLength = ""] = /^(.+)\/(\d+)$/.exec(entry) ?? [];
  if (isIPv4(address) && Number(prefixLength) <= 32) return [addressRange(address, Number(prefixLength))];
  if (entry === "*" || isIP(entry) !== 0 || entry.includes(":")) return [entry.replace(/^\[(.*)\]/, "$1")];
  return [`.${entry.replace(/^\*?\./, "")}`];
}

function addressRange(address: string, prefixLength: number): string {
  const size = 2 ** (32 - prefixLength);
  const value = address.split(".").reduce((sum, octet) => sum * 256 + Number(octet), 0);
  const first = value - (value % size);
  return `${formatAddress(first)}-${formatAddress(first + size - 1)}`;
}

function formatAddress(value: number): string {
  return [24, 16, 8, 0].map((shift) => (value >>> shift) & 255).join(".");
}
