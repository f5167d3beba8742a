// The section of the manual that says what to do about each problem of `status`.
import type { StatusProblem } from "../cluster/problem.ts";

const troubleshooting = "docs/guides/troubleshooting.md";

/** The type requires an entry for every code, and test/docs/remedies.test.ts that each section exists. */
export const runbookSections: Readonly<Record<StatusProblem["code"], string>> = {
  notRunning: `${troubleshooting}#a-host-or-a-component-fails`,
  processExited: `${troubleshooting}#a-host-or-a-component-fails`,
  certificatesOverdue: "docs/guides/credentials.md#certificates",
  split: `${troubleshooting}#the-cluster-is-split`,
  member: `${troubleshooting}#a-member-is-down`,
  etcdUnreachable: `${troubleshooting}#the-status-is-incomplete`,
  readFailed: `${troubleshooting}#the-status-is-incomplete`,
  virtualIp: "docs/guides/api-address.md#virtual-ip",
  keysDiffer: `${troubleshooting}#keys-differ`,
  hostBlocked: `${troubleshooting}#a-host-or-a-component-fails`,
  hostDisagrees: "docs/guides/administration.md#shared-settings",
  hostFailing: `${troubleshooting}#a-host-or-a-component-fails`,
  hostUnregistered: `${troubleshooting}#an-agent-is-not-registered`,
  versionSkew: "docs/guides/upgrades.md#version-skew",
  nodeNotReady: `${troubleshooting}#a-node-is-not-ready`,
  podsWaiting: "docs/guides/node-failover.md#when-nothing-moves",
  machineAwaited: "docs/guides/node-failover.md#a-machine-is-awaited",
  nodeOutOfService: "docs/guides/node-failover.md#when-nothing-moves",
  nodeUnfenceable: "docs/guides/node-failover.md#turn-it-on",
  volumeFillsDisk: "docs/guides/storage.md#a-volume-fills-the-disk",
  machineKept: "docs/guides/node-pools.md#machines-with-volumes",
  volumeMissing: "docs/guides/storage.md#a-volume-is-missing",
  rolloutFailed: "docs/guides/administration.md#shared-settings",
  rolloutStuck: "docs/guides/administration.md#shared-settings",
  rotationHeld: "docs/guides/credentials.md#rotations",
  upgradeFailed: "docs/guides/upgrades.md#when-a-host-does-not-return",
  maintenance: "docs/guides/upgrades.md#maintenance",
  standbyDown: `${troubleshooting}#a-member-is-down`,
  zoneMajority: "docs/guides/healing.md#zones",
  manifestFailed: "docs/guides/manifests.md#keep-manifests-applied",
  backupFailed: `${troubleshooting}#backups-fail`,
  backupStale: `${troubleshooting}#backups-fail`,
  backupShared: "docs/guides/disk-images.md#abandon-a-rebuild",
  backupGap: `${troubleshooting}#backups-fail`,
  drillFailed: `${troubleshooting}#backups-fail`,
};
