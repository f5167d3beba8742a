// kubectl invocations with their expected output. A suite is a function of one server, so that it can run with every
// kubectl version.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import { clientProgram, startApiProcess, type ClientProgram } from "../../support/api-process.ts";

/** A string matches if the output contains it. */
export interface Wanted {
  /** Default 0. */
  readonly exitCode?: number;
  readonly stdout?: string | RegExp;
  /** Default: empty, so a warning fails the step. */
  readonly stderr?: string | RegExp;
  readonly input?: string;
  readonly env?: Readonly<Record<string, string>>;
}

export interface Kubectl extends ClientProgram {
  readonly folder: string;
  /** @param line the arguments, as an array if one contains a space. @returns standard output */
  readonly step: (line: string | readonly string[], wanted?: Wanted) => Promise<string>;
  /** A step that exits with code 1. */
  readonly fails: (line: string | readonly string[], stderr: string | RegExp, wanted?: Wanted) => Promise<string>;
  /** @param object a kind and a name */
  readonly field: (object: string, jsonPath: string) => Promise<string>;
  /** @returns the file's path */
  readonly file: (name: string, text: string) => Promise<string>;
}

export type KubectlSuite = (t: Test, kubectl: Kubectl) => Promise<void>;

/** A test named `group` on a server of its own, with a test for each suite. */
export function onKubectl(
  group: string,
  program: string | undefined,
  suites: Readonly<Record<string, KubectlSuite>>,
): void {
  const skip = program === undefined ? "there is no kubectl" : false;
  t.test(group, { skip }, async (t) => {
    const server = await startApiProcess();
    t.teardown(() => server.close());
    const client = clientProgram(program ?? "", server);
    const file = async (name: string, text: string): Promise<string> => {
      await writeFile(join(server.folder, name), text);
      return join(server.folder, name);
    };
    for (const [name, suite] of Object.entries(suites)) {
      await t.test(name, (t) =>
        suite(t, {
          ...client,
          folder: server.folder,
          file,
          step: (line, wanted) => step(t, client, line, wanted),
          fails: (line, stderr, wanted) => step(t, client, line, { ...wanted, exitCode: 1, stderr }),
          field: (object, jsonPath) => client.must(["get", ...object.split(" "), "-o", `jsonpath=${jsonPath}`]),
        }),
      );
    }
  });
}

async function step(
  t: Test,
  client: ClientProgram,
  line: string | readonly string[],
  wanted: Wanted = {},
): Promise<string> {
  const args = typeof line === "string" ? line.split(" ") : line;
  const { exitCode = 0, stdout, stderr, ...options } = wanted;
  const result = await client.run(args, options);
  const pattern = { exitCode, ...(stdout === undefined ? {} : { stdout }), stderr: stderr ?? /^$/ };
  t.match(result, pattern, `kubectl ${args.join(" ")}`.slice(0, 120));
  return result.stdout;
}
