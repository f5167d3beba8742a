// Turns a `ClusterAccess` into request headers and a client certificate, running its credential plugin when needed.
import { execFile } from "node:child_process";
import type { Clock } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { ClusterAccess, ExecPlugin } from "./cluster-access.ts";

const pluginTimeoutMs = 30_000;

export interface Credentials {
  readonly headers: Readonly<Record<string, string | string[]>>;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

interface PluginStatus {
  readonly token?: string;
  readonly clientCertificateData?: string;
  readonly clientKeyData?: string;
  readonly expirationTimestamp?: string;
}

/** Caches credentials until they expire or are rejected. Concurrent requests share one run of the plugin. */
export class CredentialSource {
  readonly #platform: Platform;
  readonly #access: ClusterAccess;
  readonly #clock: Clock;
  #cached: { readonly credentials: Credentials; readonly expiresAtMs: number } | undefined;
  #loading: Promise<Credentials> | undefined;

  constructor(platform: Platform, access: ClusterAccess, clock: Clock) {
    this.#platform = platform;
    this.#access = access;
    this.#clock = clock;
  }

  current(): Credentials | Promise<Credentials> {
    if (this.#cached !== undefined && this.#clock.nowMs() < this.#cached.expiresAtMs) return this.#cached.credentials;
    return (this.#loading ??= this.#load().finally(() => (this.#loading = undefined)));
  }

  expire(): void {
    this.#cached = undefined;
  }

  async #load(): Promise<Credentials> {
    const { exec, token, basicAuth, clientCertificatePem, clientKeyPem } = this.#access;
    // As in kubectl, static credentials take precedence over the plugin.
    const isStatic = exec === undefined || (token ?? basicAuth ?? clientCertificatePem) !== undefined;
    const status = isStatic ? {} : await runPlugin(this.#platform, exec);
    const credentials = {
      headers: headersOf(this.#access, token ?? status.token),
      cert: clientCertificatePem ?? status.clientCertificateData,
      key: clientKeyPem ?? status.clientKeyData,
    };
    const expiresAtMs = status.expirationTimestamp ? Date.parse(status.expirationTimestamp) : Infinity;
    this.#cached = { credentials, expiresAtMs };
    return credentials;
  }
}

function headersOf({ basicAuth, impersonate }: ClusterAccess, token: string | undefined): Credentials["headers"] {
  const headers: Record<string, string | string[]> = {};
  if (token) headers["authorization"] = `Bearer ${token}`;
  else if (basicAuth !== undefined) {
    headers["authorization"] = `Basic ${Buffer.from(`${basicAuth.username}:${basicAuth.password}`).toString("base64")}`;
  }
  if (impersonate === undefined) return headers;
  headers["impersonate-user"] = impersonate.user;
  headers["impersonate-group"] = [...impersonate.groups];
  if (impersonate.uid !== undefined) headers["impersonate-uid"] = impersonate.uid;
  for (const [key, values] of Object.entries(impersonate.extra)) {
    headers[`impersonate-extra-${encodeURIComponent(key)}`] = [...values];
  }
  return headers;
}

async function runPlugin(platform: Platform, plugin: ExecPlugin): Promise<PluginStatus> {
  const { apiVersion, command, args, cluster } = plugin;
  const failure = (cause: string): Error => new Error(`credential plugin ${command}: ${cause}`.trim());
  const info = JSON.stringify({ apiVersion, kind: "ExecCredential", spec: { interactive: false, cluster } });
  const env = { ...platform.process.env, ...plugin.env, KUBERNETES_EXEC_INFO: info };
  const output = await new Promise<string>((resolve, reject) => {
    execFile(command, args, { env, timeout: pluginTimeoutMs, killSignal: "SIGKILL" }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else if (error.code === "ENOENT") reject(failure(`not found. ${plugin.installHint ?? ""}`));
      else reject(failure(`exited with ${error.code ?? error.signal}. ${stderr.slice(0, 500)}`));
    }).stdin?.end();
  });
  let credential: { readonly apiVersion?: string; readonly status?: PluginStatus } | null;
  try {
    credential = JSON.parse(output) as typeof credential;
  } catch {
    // The parser's message would quote the output, which may hold a secret.
    throw failure("its output is not JSON");
  }
  if (credential?.apiVersion !== apiVersion) throw failure(`its output is not an ExecCredential of ${apiVersion}`);
  const status = credential.status ?? {};
  if (status.token || (status.clientCertificateData && status.clientKeyData)) return status;
  throw failure("it returned neither a token nor a certificate with its key");
}
