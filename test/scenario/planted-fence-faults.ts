// Faults of node failover that generated scenarios must find, as edits to today's sources.
import { firstWriterSeed } from "@triarch/scenario";
import type { PlantedFault } from "./planted-faults.ts";

const guard = "apps/node-guard/src/guard.ts";

/** Release 0.5.0 had the first three, and its checks would have excused the others. */
export const fenceFaults: readonly PlantedFault[] = [
  {
    name: "the guard reads and writes its files on the disk",
    edits: [
      {
        file: "libs/system/machine/src/live-files.ts",
        search: "this.folder = liveFolderOf(platform, diskFolder);",
        replacement: 'this.folder = join(diskFolder, "live");',
      },
    ],
    rounds: 1,
    firstSeed: firstWriterSeed,
    scenario: /\nlost-node host=writer by=link-and-disk [^&]*$/,
    // A pod that is fenced in place loses its readiness just before the others' successors start.
    finding: /promise 12 .*(while it ran|although it still runs)/,
  },
  {
    name: "a witness responds only when its disk has stored the release",
    edits: [
      {
        file: guard,
        search: "return deferralOf(response, request);",
        replacement: "while (!(await enforcer.isMemoryDurable())) await this.#platform.timers.sleep(pollMs);",
      },
    ],
    rounds: 1,
    firstSeed: firstWriterSeed,
    scenario: /workers=true.*\nstalled-disk host=servers path=(all|data) seconds=45 [^&]*$/s,
    finding: /promise 12 .*was killed .*a whole lease/,
  },
  {
    name: "the writes that restart a pod have no reserve at the quota",
    edits: [
      {
        file: "libs/kube/api-storage/src/space-reserve.ts",
        search: "if (writes !== undefined && isAmong(writes, current, next)) return accountOf(resource, next);",
        replacement: "",
      },
    ],
    rounds: 1,
    firstSeed: firstWriterSeed,
    scenario: /workers=true(?=.*full-store after=0)(?=.*failed-switch seconds=30 after=[1-9])/s,
    finding: /promise 12 .*stays down at the store's quota/,
  },
  {
    name: "a guard kills its pods after one second of isolation",
    edits: [
      {
        file: guard,
        search: "await lease.write(record);",
        replacement: `const impatience = this.#platform.timers.after(1_000, () => enforcer.signalFencedPods("SIGKILL"));
          await lease.write(record).finally(() => impatience.cancel());`,
      },
    ],
    rounds: 1,
    firstSeed: firstWriterSeed,
    scenario: /pace=slow.*\nfailed-switch seconds=5 [^&]*$/s,
    finding: /promise 12 .*was killed .*a whole lease/,
  },
  {
    name: "the removal of a server deletes the pods of every node",
    edits: [
      {
        file: "libs/ops/admin/src/members/server-members.ts",
        search: "await client.delete(resourceRefs.nodes, { name }).catch(ignoreNotFound);",
        replacement: `await client.delete(resourceRefs.nodes, { name }).catch(ignoreNotFound);
          for (const { metadata } of (await client.list(resourceRefs.pods)).items)
            await client.delete(resourceRefs.pods, metadata, { gracePeriodSeconds: 0 });`,
      },
    ],
    rounds: 1,
    scenario: /workers=true .*failover=true pace=slow.*\nremove \S+ through=supervisor [^&]*$/,
    finding: /promise 12 .*was stopped .*a whole lease/,
  },
];
