// What `snapshot restore --copy` takes along. A copy has the original's Secrets, so whatever leads to the original's
// addresses, machines, backups or volumes is omitted. A new setting, kind or field does not compile until it is listed.
import type { SettingName } from "@triarch/host-plan";
import type { ObjectKinds } from "@triarch/objects";

export type CopyDecision = "copied" | "omitted";

/** Those of one machine, such as its name and addresses, are in no backup. They stay only in their own directory. */
export const settingsInCopy: Readonly<Record<SettingName, CopyDecision>> = {
  // The original's addresses and names.
  "virtual-ip": "omitted",
  "load-balancer-pool": "omitted",
  "tls-san": "omitted",
  "pod-client-cidrs": "omitted",
  // The original's pods would start, with its credentials for other systems.
  worker: "omitted",
  // A copy begins as the only voter.
  standby: "omitted",
  // These would bring back pools and schedules, and act on the original's machines.
  "manifests-dir": "omitted",
  "providers-dir": "omitted",
  // These can name address pools and the folders of volumes.
  "controller-manager-arg": "omitted",
  "kubelet-arg": "omitted",
  "default-local-storage-path": "omitted",
  // The cloud would take the copy's node for the original's machine.
  "cloud-provider": "omitted",
  "provider-id": "omitted",

  // Without it, a copy would open more than the original does.
  "nodeport-addresses": "copied",
  ingress: "copied",
  "traefik-arg": "copied",
  "traefik-image": "copied",
  name: "copied",
  "bind-address": "copied",
  "advertise-address": "copied",
  "private-address": "copied",
  site: "copied",
  "behind-router": "copied",
  runtime: "copied",
  "container-runtime-endpoint": "copied",
  zone: "copied",
  "node-label": "copied",
  "node-taint": "copied",
  "kubelet-port": "copied",
  "resolv-conf": "copied",
  "image-credential-provider-config": "copied",
  "image-credential-provider-bin-dir": "copied",
  "deleted-volume-retention": "copied",
  "watchdog-device": "copied",
  "allow-faults": "copied",
  "log-level": "copied",
  "log-max-size": "copied",
  "etcd-port": "copied",
  "peer-port": "copied",
  "quota-backend-bytes": "copied",
  "snapshot-interval": "copied",
  "snapshot-retention": "copied",
  "scheduler-arg": "copied",
  port: "copied",
  "cluster-cidr": "copied",
  "service-cidr": "copied",
  "service-node-port-range": "copied",
  "cluster-domain": "copied",
  "node-cidr-mask-size": "copied",
  "pod-routing": "copied",
  "vxlan-port": "copied",
  "wireguard-port": "copied",
  timing: "copied",
  "node-failover": "copied",
  "server-replace-after": "copied",
  "certificate-lifetime": "copied",
  "encryption-provider-config": "copied",
  "private-registry": "copied",
  "audit-policy-file": "copied",
  "service-account-issuer": "copied",
  "service-account-key-file": "copied",
  "oidc-issuer-url": "copied",
  "oidc-client-id": "copied",
  "oidc-ca-file": "copied",
  "oidc-username-claim": "copied",
  "oidc-username-prefix": "copied",
  "oidc-groups-claim": "copied",
  "oidc-groups-prefix": "copied",
  "oidc-required-claim": "copied",
  "oidc-signing-algs": "copied",
  "component-certificates-since": "omitted",
  "anonymous-auth": "copied",
  "authentication-config": "copied",
  "authentication-token-webhook-config-file": "copied",
  "authentication-token-webhook-version": "copied",
  "authentication-token-webhook-cache-ttl": "copied",
  "authorization-config": "copied",
  "authorization-webhook-config-file": "copied",
  "authorization-webhook-version": "copied",
  "authorization-webhook-cache-authorized-ttl": "copied",
  "authorization-webhook-cache-unauthorized-ttl": "copied",
  "enable-admission-plugins": "copied",
  "disable-admission-plugins": "copied",
  "admission-control-config-file": "copied",
};

type Decisions<Fields> = Readonly<Record<keyof NonNullable<Fields>, CopyDecision>>;
type KindDecisions = {
  readonly [Kind in keyof ObjectKinds]: {
    readonly spec: Decisions<ObjectKinds[Kind]["spec"]>;
    readonly status: Decisions<ObjectKinds[Kind]["status"]>;
  };
};

/** An object without a copied field is omitted. The copy's leader creates its own Cluster and Host objects. */
export const fieldsInCopy: KindDecisions = {
  Cluster: {
    spec: { settings: "omitted", backup: "omitted", operations: "omitted" },
    status: {
      voters: "omitted",
      readyVoters: "omitted",
      failuresTolerated: "omitted",
      leader: "omitted",
      incarnation: "omitted",
      rollout: "omitted",
      backup: "omitted",
      operations: "omitted",
    },
  },
  Host: {
    spec: {},
    status: {
      role: "omitted",
      address: "omitted",
      zone: "omitted",
      version: "omitted",
      installedVersion: "omitted",
      standby: "omitted",
      maintenance: "omitted",
      state: "omitted",
      message: "omitted",
      memberRole: "omitted",
      certificatesExpireAt: "omitted",
      keyFingerprints: "omitted",
      trust: "omitted",
      disagreesOn: "omitted",
      problems: "omitted",
      wireguard: "omitted",
    },
  },
  NodePool: {
    spec: {
      size: "omitted",
      minSize: "omitted",
      maxSize: "omitted",
      provider: "omitted",
      labels: "omitted",
      taints: "omitted",
      zones: "omitted",
      maxReplacements: "omitted",
      replaceAfter: "omitted",
      joinTimeout: "omitted",
      idleAfter: "omitted",
      drainTimeout: "omitted",
    },
    status: {
      observedGeneration: "omitted",
      desired: "omitted",
      ready: "omitted",
      state: "omitted",
      message: "omitted",
      machines: "omitted",
      template: "omitted",
    },
  },
  Drill: {
    spec: { schedule: "omitted", window: "omitted", timeZone: "omitted", thresholds: "copied" },
    status: { history: "omitted", lastWindow: "omitted", nextWindow: "omitted", message: "omitted" },
  },
};
