// What `snapshot restore --copy` takes along. A copy has the original's Secrets, so whatever leads to the original's
// addresses, machines, backups or volumes is omitted. A new kind or field does not compile until it is listed.
// A setting has its decision in its row.
import type { ObjectKinds } from "@triarch/cluster-api";

export type CopyDecision = "copied" | "omitted";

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
      apiUrl: "omitted",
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
