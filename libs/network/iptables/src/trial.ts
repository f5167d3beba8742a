// Finds the sections that iptables rejects, without touching the rules in force. Its message names a line only for
// some errors, so subsets are tried until the culprits are alone.
import { tryCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { restoreProgram, tableNames, type IpFamily, type TableName } from "./commands.ts";
import type { Section } from "./rule-set.ts";
import { TableState } from "./table-state.ts";

export interface TrialInput {
  readonly family: IpFamily;
  readonly suspects: ReadonlyMap<string, Section>;
  /** Whether some section declares the chain, so that a suspect may jump to it. */
  readonly hasChain: (table: TableName, chain: string) => boolean;
}

/** Resolves to iptables' message, or to undefined if it accepts the lines. */
type Trial = (lines: readonly string[]) => Promise<string | undefined>;

/** @returns iptables' message by section. Cost: about 2 log(suspects) commands per rejected section. */
export async function rejectedSections(input: TrialInput): Promise<ReadonlyMap<string, string>> {
  const rejected = new Map<string, string>();
  const trial = input.suspects.size === 0 ? undefined : await workingTrial(input.family);
  if (trial === undefined) return rejected;
  const search = async (sections: readonly (readonly [string, Section])[]): Promise<void> => {
    const message = await trial(linesOf(sections, input.hasChain));
    if (message === undefined) return;
    const [first, second] = sections;
    if (first !== undefined && second === undefined) return void rejected.set(first[0], message);
    const middle = Math.ceil(sections.length / 2);
    await search(sections.slice(0, middle));
    await search(sections.slice(middle));
  };
  await search([...input.suspects]);
  return rejected;
}

/**
 * In an empty network namespace the kernel checks the rules too, and so finds a missing module. Without the privilege
 * to create one, `--test` only parses them. If neither accepts an empty chain, no section is at fault.
 */
async function workingTrial(family: IpFamily): Promise<Trial | undefined> {
  const program = restoreProgram(family);
  const commands = [
    ["unshare", "--net", program],
    [program, "--test"],
  ];
  for (const [file = program, ...args] of commands) {
    const trial: Trial = async (lines) => {
      const { exitCode, stderr } = await tryCommand(file, [...args, "--noflush", "-w", "10"], {
        input: `${lines.join("\n")}\n`,
        platform: systemPlatform,
      });
      return exitCode === 0 ? undefined : stderr.trim();
    };
    if ((await trial(tableNames.flatMap((table) => [`*${table}`, ":TRIAL - [0:0]", "COMMIT"]))) === undefined) {
      return trial;
    }
  }
  return undefined;
}

function linesOf(sections: readonly (readonly [string, Section])[], hasChain: TrialInput["hasChain"]): string[] {
  return tableNames.flatMap((table) => {
    const state = new TableState();
    for (const [name, section] of sections) {
      const { chains = [], rules = [] } = section[table] ?? {};
      const targets = rules
        .map((rule) => rule.slice(rule.lastIndexOf(" ") + 1))
        .filter((word) => hasChain(table, word));
      state.set(name, { chains: [...chains, ...targets], rules });
    }
    return [`*${table}`, ...state.takeEdits(), "COMMIT"];
  });
}
