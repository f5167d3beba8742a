// Faults that generated scenarios must find, as edits to today's sources.
import type { Edit } from "../mutants/mutant.ts";

export interface PlantedFault {
  readonly name: string;
  readonly edits: readonly Edit[];
  /** Only the first generated scenarios of so many rounds whose files match are run. */
  readonly rounds: number;
  /** Of the seeds that are searched. Default: 1. */
  readonly firstSeed?: number;
  readonly scenario: RegExp;
  readonly finding: RegExp;
}

function edit(file: string, search: string, replacement: string): Edit {
  return { file: `libs/ops/${file}.ts`, search, replacement };
}

const restoreNamespace = "recovery/src/namespace/restore-namespace";
const recoveryWriter = "backups/src/controller/recovery-writer";

/** A release had each of these. */
export const releasedFaults: readonly PlantedFault[] = [
  {
    name: "a copy keeps the virtual IP",
    edits: [
      edit(
        "recovery/src/copy/copy-configuration",
        "settingTable[name].inCopy",
        'settingTable[name].inCopy || name === "virtual-ip"',
      ),
    ],
    rounds: 1,
    scenario: /cluster/,
    finding: /promise 7 .*virtual IP/,
  },
  {
    name: "a copy keeps the CAs",
    edits: [edit("recovery/src/restore/restored-keys", " === true || options.copy === true;", " === true;")],
    rounds: 1,
    scenario: /cluster/,
    finding: /promise 7 .*accepts its credentials/,
  },
  {
    name: "a copy holds no namespace",
    edits: [edit("recovery/src/copy/copy-rows", "...workloadEditors,", "")],
    rounds: 1,
    scenario: /cluster/,
    finding: /promise 7 .*is not held/,
  },
  {
    name: "the default backups lack the keys of Secrets",
    edits: [
      edit(recoveryWriter, "recipients.add(recoveryKey.recipient)", ""),
      edit(recoveryWriter, "? undefined : files", "? files : files"),
    ],
    rounds: 1,
    scenario: /cluster/,
    finding: /promise 5 .*snapshot restore/,
  },
  {
    name: "a restore undoes a revocation",
    edits: [
      edit("backups/src/controller/cluster-keys", "await readLedger(pki, nowMs, { platform: this.#platform })", "[]"),
    ],
    rounds: 1,
    // A new schedule takes a snapshot, which may have the revocation. A removal revokes too, and may be found first.
    // After a rotation of the CA, the kubeconfig is rejected anyway.
    scenario: /^(?!.*(schedule|remove |rotate keys=ca)).*revoke/m,
    finding: /promise 8 .*accepts the kubeconfig/,
  },
  {
    name: "a server that was removed through the etcd port gets new certificates",
    edits: [
      edit("host/src/controllers/keys/removed-servers", "await this.#removeHosts(pass, orphaned);", ""),
      edit("host/src/join/join-service", 'if (record.role === "server") throw notRegistered();', ""),
    ],
    rounds: 1,
    // The first server has not joined, so it has no host secret.
    scenario: /standby=false workers=true.*host=follower through=etcd/s,
    finding: /promise 8 .*accepts the host secret/,
  },
  {
    name: "a namespace restore creates a StatefulSet before its claims, and exits with 0",
    edits: [
      edit(
        "recovery/src/namespace/plan",
        "rank(left) - rank(right) || depth(right) - depth(left)",
        "depth(left) - depth(right) || rank(left) - rank(right)",
      ),
      edit(
        restoreNamespace,
        "const volumes = await reserveVolumes(platform, planned.filter",
        "const reserve = (item) => reserveVolumes(platform, [item].filter",
      ),
      edit(restoreNamespace, "restore(item, volumes.get(item))", "restore(item, (await reserve(item)).get(item))"),
      edit(restoreNamespace, "planned.filter((item) => volumes.get(item)?.hasLostFiles === true)", "[]"),
      edit(restoreNamespace, "if (dryRun) return { failed: countFailed() };", "return { failed: countFailed() };"),
    ],
    rounds: 1,
    scenario: /restore-namespace/,
    finding: /promise 1 .*lacks its data/,
  },
  {
    name: "changes go into a bare mount point, and status calls them restorable",
    edits: [
      edit(
        "backups/src/controller/directory-guard",
        "const identity = await identityOf(this.#platform, this.#path);",
        "const identity = await this.#platform.files.mkdir(this.#path, { recursive: true }); return;",
      ),
      edit(
        "backups/src/controller/directory-audit",
        "if (this.#isListing || !isDue) return;",
        "this.restorableFromMs = this.#context.directory.catalog.restorableFromMs(this.#context.series); return;",
      ),
    ],
    rounds: 1,
    scenario: /backups=disk.*unmounted-disk host=leader/s,
    finding: /promise 5 .*missing/,
  },
  {
    name: "a removed server that has missed a CA rotation gets no remedy",
    edits: [
      edit("host/src/reconcile/observer", "otherCasAt: news?.otherCasAt,", ""),
      edit("host/src/run/enroll/rejoin", "const otherCasAt = await", "const otherCasAt = undefined; await"),
    ],
    rounds: 2,
    scenario: /remove .*\n.*rotate keys=ca/,
    finding: /promise 9 .*s\d is not ready/,
  },
  {
    name: "a replaced recovery key stays a recipient of the backups",
    edits: [edit("backups/src/io/replaced-keys", "key?.retired?.includes(named) === true", "false")],
    rounds: 1,
    scenario: /replace-recovery-key keep=\w+ schedule=(before|both)/,
    finding: /promise 8 .*replaced recovery key/,
  },
  {
    name: "a restored namespace keeps the restore as its field manager",
    edits: [edit(restoreNamespace, "await batches.run([planned], (item) => restorer.restoreManagers(item));", "")],
    rounds: 1,
    scenario: /restore-namespace/,
    finding: /promise 9 .*APPLY .*409/,
  },
];

const revertGuard = "libs/store/raft-node/src/node/revert-guard.ts";

/** The members archive as 0.4.0 did: without digests, links or notices. */
const trustsTheTip = edit(
  "backups/src/controller/backup-controller",
  "hasAnchor(history) ? new Lineage(this.#options, history.id) : undefined",
  "undefined",
);

/** Release 0.4.0 had these. */
export const diskImageFaults: readonly PlantedFault[] = [
  {
    name: "the backups continue the abandoned future of a reverted store",
    // A jump of the revision would also start a new chain, but only if an agent kept running.
    edits: [
      trustsTheTip,
      edit("host/src/peers/peer-exchange", "historyMark: this.#historyMark", "historyMark: undefined"),
    ],
    rounds: 1,
    scenario: /backups=(bucket|disk).*revert hosts=all images=together \S+ seconds=45/s,
    finding: /promise 5 .*(a restore from|snapshot restore)/,
  },
  {
    name: "a rehearsed rebuild takes over the latest point",
    edits: [
      trustsTheTip,
      edit(
        "backups/src/replay/choose-history",
        "return headsOf(histories);",
        "return histories.toSorted((left, right) => right.activity.revision - left.activity.revision).slice(0, 1);",
      ),
    ],
    rounds: 1,
    scenario: /backups=bucket.*rehearse seconds=5 /s,
    finding: /promise 5 .*a restore from .* lacks/,
  },
  {
    name: "a reverted server is not noticed",
    edits: [
      { file: revertGuard, search: "if (known <= raw.lastIndex) return;", replacement: "return;" },
      { file: revertGuard, search: 'if (verdict === "same") return "";', replacement: 'return "";' },
    ],
    rounds: 1,
    scenario: /revert hosts=follower/,
    finding: /promise 9 .*has not rejoined/,
  },
  {
    name: "a watch outlives a revert of all servers",
    edits: [
      {
        file: "libs/kube/api-storage/src/watches.ts",
        search: "if (revision <= present + 1) return;",
        replacement: "return;",
      },
      edit("host/src/peers/peer-exchange", "historyMark: this.#historyMark", "historyMark: undefined"),
    ],
    rounds: 1,
    scenario: /backups=default.*revert hosts=all images=together/s,
    finding: /promise 2 .*disagree/,
  },
];

/** In the code around the plans. Real hosts lose nothing at a power cut, so only the simulation looks for these. */
export const shellFaults: readonly PlantedFault[] = [
  {
    name: "the log is never synced",
    edits: [
      {
        file: "libs/store/wal/src/node-disk.ts",
        search: "() => platform.descriptors.datasync(fd)",
        replacement: "async () => {}",
      },
    ],
    rounds: 1,
    scenario: /power-cut host=all/,
    finding: /promise (1 .*lacks|9 .*is not ready)/,
  },
  {
    name: "keys and settings are renamed into place without a sync",
    edits: [{ file: "libs/system/pki/src/private-files.ts", search: ", flush: true", replacement: "" }],
    rounds: 1,
    scenario: /(?=.*power-cut .*after=(5|12))(?=.*rotate keys=ca after=0)/s,
    finding: /promise 9 /,
  },
  {
    name: "an agent does not write the revocations that it receives",
    edits: [edit("host/src/keys/agent-trust", "await writeRevoked(", "((...args) => args)(")],
    rounds: 1,
    scenario: /revoke/,
    finding: /promise 8 .*a1 accepts/,
  },
  {
    name: "a superseded store is not set aside",
    edits: [edit("host/src/reconcile/execute", 'case "set-store-aside":', 'case "set-store-aside": return;')],
    rounds: 1,
    scenario: /\nrecover [^&\n]*others=power-cut/,
    finding: /promise 9 .*is not ready/,
  },
  {
    name: "the pruner keeps one snapshot in the bucket",
    edits: [
      edit("backups/src/controller/bucket-pruner", "(remote, schedule,", "(remote, { ...schedule, keepCount: 1 },"),
    ],
    rounds: 2,
    scenario: /\nschedule to=bucket keep=(24|100) \S+ every=30s .*\n(?!.*schedule).*seconds=45/,
    finding: /promise 6 .*has lost/,
  },
  {
    name: "a kubelet creates any directory that a volume lacks",
    edits: [
      {
        file: "apps/kubelet/src/volumes/local-volumes.ts",
        search: 'if (!(await this.#mayCreate(volume))) return "missing";',
        replacement: "",
      },
    ],
    rounds: 1,
    scenario: /\nlose-volume [^&\n]*\n/,
    finding: /promise 13 .*empty volume/,
  },
  {
    name: "the controller waits too short a time before it fences a node",
    edits: [
      {
        file: "libs/control/failover/src/verdict.ts",
        search: ": commitment.leaseMs + commitment.stopMs;",
        replacement: ": commitment.leaseMs / 2;",
      },
    ],
    rounds: 1,
    scenario: /workers=true .*failover=true .*\n(?!.*(restore|recover|rebuild|remove) ).*partition host=\w+ seconds=45/,
    finding: /promise 12 .*while it ran/,
  },
];
