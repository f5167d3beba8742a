/** The keys of a bare API server's configuration file. A test compares the top-level ones with those that it accepts. */
export const serverKeys: Readonly<Record<string, string>> = {
  name: "Required. Member name; it must appear in `initialCluster`.",
  dataDir: "Required. Directory of the Raft log and the database.",
  clusterToken: "Required. A string that is unique to the cluster; ids derive from it.",
  initialCluster: "Required. Map of member names to `peerUrl`, and optionally `clientUrl` and a hexadecimal `id`.",
  join: "`new` (default), or `existing` for an added member, which needs `clusterId` and every `id`.",
  clusterId: "Hexadecimal cluster id, in quotes.",
  "api.listen": "Required. `HOST:PORT`, or a list of them.",
  "api.advertise": "`HOST:PORT` to publish in the `kubernetes` Service.",
  "api.certFile, api.keyFile, api.clientCaFile": "Required. Serving certificate, its key, and the CA of clients.",
  "api.tokenFile": "Static tokens in Kubernetes' CSV format.",
  "peer.listen, peer.certFile, peer.keyFile, peer.caFile": "Required. The Raft port and its mutual TLS.",
  "peer.urlsFile":
    "JSON map of hexadecimal member ids to peer URLs that override the stored ones. Read at each dial. Its field `members`, in the same form, lists the members from which a damaged database may be fetched.",
  "etcd.listen, etcd.certFile, etcd.keyFile, etcd.clientCaFile": "The etcd port and its mutual TLS. Default: closed.",
  "kubeletClient.certFile, kubeletClient.keyFile, kubeletClient.caFile":
    "Credentials for logs, exec and port forwarding.",
  "frontProxy.certFile, frontProxy.keyFile, frontProxy.caFile": "Credentials for aggregated API servers.",
  "serviceAccounts.keyFile": "Key that signs service account tokens; the same on every API server.",
  "serviceAccounts.verificationKeyFiles": "Further keys whose tokens are accepted.",
  "serviceAccounts.issuer": "Issuer of the tokens.",
  "oidc.issuerUrl, oidc.clientId, oidc.caFile, oidc.signingAlgorithms": "The OIDC provider, as the `--oidc-*` flags.",
  "oidc.usernameClaim, oidc.usernamePrefix, oidc.groupsClaim, oidc.groupsPrefix":
    "How claims become a user and groups.",
  "oidc.requiredClaims": "Map of claims that ID tokens must have.",
  "authentication.anonymous": "`false` rejects every request without credentials.",
  "authentication.componentsSinceMs": "As `--component-certificates-since`, in milliseconds since 1970.",
  "authentication.configFile": "An `AuthenticationConfiguration`.",
  "authentication.webhookConfigFile, authentication.webhookVersion, authentication.webhookCacheTtl":
    "The token webhook, as the `--authentication-token-webhook-*` flags.",
  "authorization.configFile": "An `AuthorizationConfiguration`.",
  "authorization.webhookConfigFile, authorization.webhookVersion, authorization.webhookAuthorizedTtl, authorization.webhookUnauthorizedTtl":
    "One webhook after RBAC, as the `--authorization-webhook-*` flags.",
  "admission.enable, admission.disable": "Lists of admission plugins.",
  "admission.configFile": "An `AdmissionConfiguration`.",
  "encryption.configFile": "An `EncryptionConfiguration`.",
  "encryption.keysFile":
    "A second one, which is reloaded when it changes. `configFile` decides for the resources that it names.",
  serviceCidr: "Service network. Default: 10.96.0.0/16.",
  "nodePorts.range": "Ports that Services may use as node ports. Default: 30000-32767.",
  "nodePorts.reserved": "Ports in that range that no Service gets.",
  defaultTolerationSeconds: "How long pods stay on a failed node. Default: 300.",
  "flowControl.seatsTotal": "Concurrency of priority and fairness. Default: 600.",
  "audit.policyFile, audit.logFile": "Audit policy and log.",
  "audit.maxSizeMegabytes, audit.maxBackups": "Rotation of the audit log. Defaults: 100 and 10.",
  "ingress.controller":
    "`traefik` keeps [the built-in ingress](../guides/ingress.md) applied, and `unmanaged` leaves it as it is. Default: `none`, which removes it.",
  "ingress.args": "Its extra flags.",
  "ingress.image": "Its image. Default: the pinned one.",
  manifestsDir: "Directory of [manifests that are kept applied](../guides/manifests.md).",
  "store.quotaBytes": "Database quota. Default: 2 GiB.",
  "store.ballastBytes":
    "Disk space that the store [holds against other writers](../internals/store.md#the-ballast). Default: none.",
  "store.autoCompactionMode, store.autoCompactionRetention":
    "`periodic` with a duration, or `revision` with a count. A retention of 0, or a mode without one, turns [compaction](../internals/store.md#compaction) off.",
  "store.hashCheckInterval": "How often members compare their data.",
  "store.authToken, store.authTokenTtl":
    "Tokens of etcd users, as etcd's `--auth-token`, and the lifetime of simple ones.",
  "store.snapshots":
    "Backups: `every`, `directory`, `keep`, `keepAge`, `compress`, `continuous`, and `recipient` or `keyFile`. See [Backup and restore](../guides/backup-and-restore.md).",
  "store.installation": "Written by the supervisor: the cluster's id and the files that its backups carry.",
};
