import type { Choices, Chosen } from "../choices.ts";
import type { Step } from "../scenario.ts";
import type { Cloud } from "../site/cloud.ts";
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import type { Status } from "../site/status.ts";
import type { Writer } from "../workload/writer.ts";

/** Steps name hosts by the roles that they have when the round begins, so any step can follow any other. */
export type Role = "leader" | "follower" | "holder" | "agent" | "writer" | "neighbour";
export const serverRoles = ["leader", "follower", "holder"] as const;
export const hostRoles = [...serverRoles, "agent"] as const;
/** The node that runs the most writers, and the next one. */
export const nodeRoles = ["writer", "writer", "neighbour"] as const;

/** Two steps that use the same thing do not overlap, since the model could not tell their outcome. */
export type Resource = "machines" | "members" | "backups" | "revocations" | "objects" | "everything";

export interface Context {
  readonly site: Site;
  readonly cloud: Cloud;
  readonly writer: Writer;
  readonly roles: Readonly<Record<Role, Host>>;
  /** Runs the step's main command. If the step has `interrupt`, the command is first run and killed after so many seconds. */
  readonly operate: (host: Host, ...args: string[]) => Promise<string>;
  /** How often one call of `operate` may run the command. */
  readonly commandRunsMax: number;
  /** The step has failed before. */
  readonly isRepeated: boolean;
  /** From the start of the round. */
  readonly before: Status;
  /** How far into the round the step begins. */
  readonly afterSeconds: number;
  /** The other steps of the round. */
  readonly others: readonly Step[];
  /** Resolves when the round's other accidents have ended. */
  readonly otherAccidents: Promise<unknown>;
  /** The writes of this round may pause for any time. */
  readonly allowOutage: () => void;
}

interface Definition<Table extends Choices> {
  readonly choices: Table;
  readonly uses?: readonly Resource[];
  /** How often it is generated. Default: 1. */
  readonly weight?: number;
  /** A generated round has no other step beside it. */
  isAlone?(parameters: Chosen<Table>): boolean;
  run(parameters: Chosen<Table>, context: Context): Promise<void>;
}

export interface StepKind extends Required<Definition<Choices>> {
  readonly isAccident: boolean;
}

/** Seconds into the round. */
const after = [0, 0, 2, 5, 12];
const interrupt = [0, 0, 0, 0, 1, 2, 6];

/** If `run` throws beside another step, it is repeated on the healthy cluster, and must then succeed. */
export function command<const Table extends Choices>(definition: Definition<Table>): StepKind {
  return {
    uses: [],
    weight: 1,
    isAlone: () => false,
    ...definition,
    isAccident: false,
    choices: { ...definition.choices, after, interrupt },
  };
}

/** `run` ends the accident before it returns. */
export function accident<const Table extends Choices>(definition: Definition<Table>): StepKind {
  return {
    uses: [],
    weight: 1,
    isAlone: () => false,
    ...definition,
    isAccident: true,
    choices: { ...definition.choices, after },
  };
}
