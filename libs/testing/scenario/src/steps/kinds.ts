import { accidents } from "./accidents.ts";
import { administration } from "./administration.ts";
import { credentials } from "./credentials.ts";
import { diskImages } from "./disk-images.ts";
import { files } from "./files.ts";
import { fullStore } from "./full-store.ts";
import { identity } from "./identity.ts";
import { inspection } from "./inspection.ts";
import { lostMachine } from "./lost-machine.ts";
import { lostNode } from "./lost-node.ts";
import { lostVolume } from "./lost-volume.ts";
import { membership } from "./membership.ts";
import { misuse } from "./misuse.ts";
import { nodeAccidents } from "./node-accidents.ts";
import { nodeCommands } from "./node-commands.ts";
import { onlyCopy } from "./only-copy.ts";
import { operatingSystem } from "./operating-system.ts";
import { pools } from "./pools.ts";
import { promotions } from "./promotions.ts";
import { recoveryKeys } from "./recovery-keys.ts";
import { rehearsal } from "./rehearsal.ts";
import { removals } from "./removals.ts";
import { restoredHandovers } from "./restored-handovers.ts";
import { restores } from "./restores.ts";
import { stalls } from "./stalls.ts";
import type { StepKind } from "./step-kind.ts";
import { volumeMoves } from "./volume-moves.ts";

export const stepKinds: ReadonlyMap<string, StepKind> = new Map(
  Object.entries({
    ...accidents,
    ...administration,
    ...pools,
    ...credentials,
    ...diskImages,
    ...files,
    ...inspection,
    ...lostMachine,
    ...lostVolume,
    ...membership,
    ...misuse,
    ...recoveryKeys,
    ...rehearsal,
    ...restores,
  }),
);

/** Only the seeds from `firstOpenSeed` on have them. */
export const laterKinds: ReadonlyMap<string, StepKind> = new Map(Object.entries({ ...identity, ...onlyCopy }));

export const labKinds: ReadonlyMap<string, StepKind> = new Map(Object.entries(operatingSystem));

/** Only the seeds with writers have them. */
export const nodeKinds: ReadonlyMap<string, StepKind> = new Map(
  Object.entries({ ...lostNode, ...nodeAccidents, ...nodeCommands, ...stalls, ...fullStore }),
);

/** Only the seeds from `firstRemovalSeed` on have them. */
export const removalKinds: ReadonlyMap<string, StepKind> = new Map(Object.entries(removals));

/** Only the seeds from `firstDatabaseSeed` on have them. */
export const databaseKinds: ReadonlyMap<string, StepKind> = new Map(
  Object.entries({ ...volumeMoves, ...promotions, ...restoredHandovers }),
);

/** The other steps of those seeds. None destroys a machine, which could have the only copy of a write. */
export const besideDatabases: readonly string[] = [
  ...["kill", "power-cut", "partition", "hang", "crash", "restart", "failed-switch", "lost-node", "hung-runtime"],
  ...["restore", "restore", "restore", "recover", "upgrade", "upgrade", "upgrade", "drain", "rollout"],
];

const allKinds = new Map([...stepKinds, ...laterKinds, ...nodeKinds, ...removalKinds, ...databaseKinds, ...labKinds]);

export function kindOf(name: string): StepKind {
  const kind = allKinds.get(name);
  if (kind === undefined) throw new Error(`"${name}" is no step; use ${[...allKinds.keys()].join(", ")}`);
  return kind;
}

export function conflict(first: string, second: string): boolean {
  if ([first, second].some((name) => kindOf(name).uses.includes("everything"))) return true;
  return first === second || kindOf(first).uses.some((resource) => kindOf(second).uses.includes(resource));
}
