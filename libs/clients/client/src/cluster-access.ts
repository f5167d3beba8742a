/** The addresses of a cluster and the credentials of one user. */
export interface ClusterAccess {
  /** URLs of every server when the kubeconfig lists them, otherwise of its one server. Never empty. */
  readonly servers: readonly string[];
  readonly caPem?: string;
  readonly clientCertificatePem?: string;
  readonly clientKeyPem?: string;
  readonly token?: string;
  readonly insecureSkipTlsVerify: boolean;
  /** The name to verify in the server's certificate, instead of the URL's host. */
  readonly tlsServerName?: string;
  readonly proxyUrl?: string;
  readonly basicAuth?: { readonly username: string; readonly password: string };
  readonly impersonate?: Impersonation;
  readonly exec?: ExecPlugin;
}

/** The identity to act as. */
export interface Impersonation {
  readonly user: string;
  readonly uid: string | undefined;
  readonly groups: readonly string[];
  readonly extra: Readonly<Record<string, readonly string[]>>;
}

/** A credential plugin: a program that prints an ExecCredential. */
export interface ExecPlugin {
  readonly apiVersion: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly installHint: string | undefined;
  /** Passed to the plugin as `spec.cluster` when `provideClusterInfo` is set. */
  readonly cluster: Readonly<Record<string, unknown>> | undefined;
}
