// The parts of `triarch status -o json` that the operator reads.

export interface Problem {
  readonly code: string;
  readonly message: string;
  readonly remedy?: string;
}

export interface Status {
  readonly clusterId: string;
  readonly failuresTolerated: number | null;
  readonly members: readonly { readonly name: string; readonly role: string }[];
  readonly hosts: readonly { readonly name: string; readonly state: string; readonly standby?: boolean }[];
  readonly nodes: readonly { readonly name: string; readonly ready: boolean }[];
  readonly virtualIp?: { readonly holders: readonly string[] };
  readonly problemDetails: readonly Problem[];
  readonly snapshots?: {
    readonly schedule?: {
      readonly keepCount: number;
      readonly directory: string;
      readonly recipients?: readonly string[];
      readonly s3?: { readonly url: string };
    };
    readonly risks?: readonly Problem[];
  };
}

/** What the text of `triarch status` calls restorable. */
export interface Claim {
  readonly sinceMs: number;
  readonly location: string;
  /** Undefined for a bucket. */
  readonly server: string | undefined;
  readonly key: "recovery" | "schedule" | undefined;
  /** The history that a restore must choose, if several overlap. */
  readonly history: string | undefined;
}

export function claimIn(text: string): Claim | undefined {
  const found = /restorable to any second since (\S+) from ([^\s,]+)(?: on ([^\s,]+))?(.*)/.exec(text);
  if (found === null) return undefined;
  const [, since = "", location = "", server, rest = ""] = found;
  const key = (["recovery", "schedule"] as const).find((name) => rest.includes(`with the ${name}`));
  return { sinceMs: Date.parse(since), location, server, key, history: /--history (\w+)/.exec(rest)?.[1] };
}

/** The arguments of each `triarch` command that a message prints. */
export function commandsIn(text: string): string[][] {
  return [...text.matchAll(/`triarch ([^`]+)`/g)].map(([, command = ""]) => command.split(" "));
}
