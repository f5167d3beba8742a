// Faults that release 0.3.0 had, as edits to today's sources.
import type { Edit } from "../mutants/mutant.ts";

export interface PlantedFault {
  readonly name: string;
  readonly edits: readonly Edit[];
  /** Real hosts are slow, so only the first generated scenario of so many rounds whose file matches is run. */
  readonly rounds: number;
  readonly scenario: RegExp;
  readonly finding: RegExp;
}

function edit(file: string, search: string, replacement: string): Edit {
  return { file: `libs/ops/${file}.ts`, search, replacement };
}

const restoreNamespace = "recovery/src/restore-namespace";
const recoveryWriter = "archive/src/controller/recovery-writer";

export const plantedFaults: readonly PlantedFault[] = [
  {
    name: "a copy keeps the virtual IP",
    edits: [edit("recovery/src/copy/classification", '"virtual-ip": "omitted"', '"virtual-ip": "copied"')],
    rounds: 1,
    scenario: /cluster/,
    finding: /promise 7 .*virtual IP/,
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
    edits: [edit("archive/src/controller/cluster-keys", "await readLedger(pki, nowMs)", "[]")],
    rounds: 1,
    scenario: /revoke/,
    finding: /promise 8 .*accepts the kubeconfig/,
  },
  {
    name: "a server that was removed through the etcd port gets new certificates",
    edits: [
      edit("cluster-controllers/src/keys/removed-servers", "await this.#removeHosts(pass, orphaned);", ""),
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
        "recovery/src/namespace-plan",
        "rank(left) - rank(right) || depth(right) - depth(left)",
        "depth(left) - depth(right) || rank(left) - rank(right)",
      ),
      edit(
        restoreNamespace,
        "const volumes = await reserveVolumes(planned.filter",
        "const reserve = (item) => reserveVolumes([item].filter",
      ),
      edit(restoreNamespace, "volumes.get(item)", "(await reserve(item)).get(item)"),
      edit(restoreNamespace, "if (dryRun) return { failed };", "return { failed };"),
    ],
    rounds: 1,
    scenario: /restore-namespace/,
    finding: /promise 1 .*lacks its data/,
  },
  {
    name: "changes go into a bare mount point, and status calls them restorable",
    edits: [
      edit(
        "archive/src/controller/directory-guard",
        "const identity = await identityOf(this.#path);",
        "const identity = await mkdir(this.#path, { recursive: true }); return;",
      ),
      edit(
        "archive/src/controller/directory-audit",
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
      edit("host/src/run/rejoin", "const otherCasAt = await", "const otherCasAt = undefined; await"),
    ],
    rounds: 2,
    scenario: /remove .*\n.*rotate keys=ca/,
    finding: /promise 9 .*s\d is not ready/,
  },
];
