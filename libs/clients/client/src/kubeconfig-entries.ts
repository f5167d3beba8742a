// The `cluster` and `user` entries of a kubeconfig, interpreted as kubectl does.
import { resolve } from "node:path";
import type { ClusterAccess, ExecPlugin, Impersonation } from "./cluster-access.ts";

/** The extension of a cluster entry that lists every server. Other programs ignore it. */
export const serversExtension = "triarch.dev/servers";

export type Fields = Readonly<Record<string, unknown>>;

/** The kubeconfig's directory, and a reader for files relative to it. */
export interface ReferencedFiles {
  readonly directory: string;
  readonly read: (field: string, path: string) => Promise<string>;
}

/** @throws Error that names the invalid field */
export async function accessOf(cluster: Fields, user: Fields, files: ReferencedFiles): Promise<ClusterAccess> {
  const caPem = await pemOf(cluster, "certificate-authority", files);
  const clientCertificatePem = await pemOf(user, "client-certificate", files);
  const clientKeyPem = await pemOf(user, "client-key", files);
  if ((clientCertificatePem === undefined) !== (clientKeyPem === undefined)) {
    fail("client-certificate and client-key must be set together");
  }
  const insecureSkipTlsVerify = cluster["insecure-skip-tls-verify"] === true;
  const scheme = insecureSkipTlsVerify || (caPem ?? clientCertificatePem) !== undefined ? "https" : "http";
  const username = stringOf(user["username"]);
  const proxyUrl = stringOf(cluster["proxy-url"]);
  if (proxyUrl !== undefined && !/^(https?|socks5):$/.test(URL.parse(proxyUrl)?.protocol ?? "")) {
    fail("proxy-url must be an http, https or socks5 URL");
  }
  return {
    servers: serversOf(cluster).map((server) => serverUrl(server, scheme)),
    insecureSkipTlsVerify,
    ...withoutUndefined({
      caPem,
      clientCertificatePem,
      clientKeyPem,
      proxyUrl,
      tlsServerName: stringOf(cluster["tls-server-name"]),
      token: await tokenOf(user, files),
      basicAuth: username === undefined ? undefined : { username, password: stringOf(user["password"]) ?? "" },
      impersonate: impersonationOf(user),
      exec: pluginOf(user, clusterInfoOf(cluster, caPem), files),
    }),
  };
}

/** The list of servers applies only while `server` is the one that it was written for. */
function serversOf(cluster: Fields): readonly string[] {
  const server = stringOf(cluster["server"]) ?? fail("the cluster has no server");
  const extension = fieldsOf(entryNamed(cluster["extensions"], serversExtension)?.["extension"]);
  const servers = listOf(extension?.["servers"]).map(String);
  return servers.length > 0 && (extension?.["replaces"] ?? server) === server ? servers : [server];
}

function serverUrl(server: string, defaultScheme: string): string {
  const url = server.includes("://") ? server : `${defaultScheme}://${server}`;
  if (!/^https?:$/.test(URL.parse(url)?.protocol ?? "")) fail(`server "${server}" is not an http or https URL`);
  return url.replace(/\/+$/, "");
}

async function pemOf(entry: Fields, field: string, files: ReferencedFiles): Promise<string | undefined> {
  const data = stringOf(entry[`${field}-data`]);
  if (data !== undefined) return Buffer.from(data, "base64").toString("utf8");
  const path = stringOf(entry[field]);
  return path === undefined ? undefined : files.read(field, path);
}

async function tokenOf(user: Fields, files: ReferencedFiles): Promise<string | undefined> {
  const token = stringOf(user["token"]);
  const path = stringOf(user["tokenFile"]);
  try {
    if (path !== undefined) return stringOf((await files.read("tokenFile", path)).trim()) ?? fail("tokenFile is empty");
  } catch (error) {
    if (token === undefined) throw error;
  }
  const provider = fieldsOf(user["auth-provider"]);
  if (token !== undefined || provider === undefined) return token;
  const idToken = provider["name"] === "oidc" ? stringOf(fieldsOf(provider["config"])?.["id-token"]) : undefined;
  return idToken ?? fail("auth-provider is supported only for oidc with an id-token; use an exec plugin");
}

function impersonationOf(entry: Fields): Impersonation | undefined {
  const user = stringOf(entry["as"]);
  const uid = stringOf(entry["as-uid"]);
  const groups = listOf(entry["as-groups"]).map(String);
  const extra = Object.entries(fieldsOf(entry["as-user-extra"]) ?? {}).map(
    ([key, values]) => [key, listOf(values).map(String)] as const,
  );
  if (user !== undefined) return { user, uid, groups, extra: Object.fromEntries(extra) };
  if (uid !== undefined || groups.length + extra.length > 0) fail('as-uid, as-groups and as-user-extra require "as"');
  return undefined;
}

function pluginOf(user: Fields, clusterInfo: Fields, files: ReferencedFiles): ExecPlugin | undefined {
  const exec = fieldsOf(user["exec"]);
  if (exec === undefined) return undefined;
  if (exec["interactiveMode"] === "Always")
    fail("exec.interactiveMode Always needs a terminal; use IfAvailable or Never");
  const command = stringOf(exec["command"]) ?? fail("exec.command is missing");
  const env = listOf(exec["env"])
    .map(fieldsOf)
    .map(
      (entry) =>
        [
          stringOf(entry?.["name"]) ?? fail("exec.env has an entry without a name"),
          stringOf(entry?.["value"]) ?? "",
        ] as const,
    );
  return {
    apiVersion: stringOf(exec["apiVersion"]) ?? fail("exec.apiVersion is missing"),
    command: command.includes("/") ? resolve(files.directory, command) : command,
    args: listOf(exec["args"]).map(String),
    env: Object.fromEntries(env),
    installHint: stringOf(exec["installHint"]),
    cluster: exec["provideClusterInfo"] === true ? clusterInfo : undefined,
  };
}

function clusterInfoOf(cluster: Fields, caPem: string | undefined): Fields {
  return withoutUndefined({
    ...cluster,
    "certificate-authority": undefined,
    "certificate-authority-data": caPem === undefined ? undefined : Buffer.from(caPem).toString("base64"),
    extensions: undefined,
    config: entryNamed(cluster["extensions"], "client.authentication.k8s.io/exec")?.["extension"],
  });
}

/** The element of a list whose `name` matches. */
export function entryNamed(list: unknown, name: string): Fields | undefined {
  return listOf(list)
    .map(fieldsOf)
    .find((entry) => entry?.["name"] === name);
}

/** The value if it is a mapping. */
export function fieldsOf(value: unknown): Fields | undefined {
  return typeof value === "object" && value !== null && !Array.isArray(value) ? (value as Fields) : undefined;
}

/** The value if it is a non-empty string. */
export function stringOf(value: unknown): string | undefined {
  return typeof value === "string" && value !== "" ? value : undefined;
}

/** Throws, in the position of an expression. */
export function fail(message: string): never {
  throw new Error(message);
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

type Defined<T> = { [Key in keyof T]?: Exclude<T[Key], undefined> };

function withoutUndefined<T extends object>(object: T): Defined<T> {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => value !== undefined)) as Defined<T>;
}
