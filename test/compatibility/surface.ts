// Reads the public surface of a checkout as lists of names, so that a later one can be checked to contain it.
import { createHash } from "node:crypto";
import { dirname, join } from "node:path";

export type Surface = Record<string, string[]>;
/** Runs a program with these arguments and returns its standard output. */
export type Run = (args: readonly string[]) => Promise<string>;

export const components = ["apiserver", "scheduler", "controller-manager", "kubelet", "kube-proxy"];
export const fixtureBasePort = 18_800;
/** Encrypts the sealed fixture, which holds nothing secret. */
export const fixtureKey = createHash("sha256").update("compatibility fixture").digest("hex");

/** The flags in a help text. One that takes a value ends with `=`. */
export function flagsOf(help: string): string[] {
  return [...help.matchAll(/^ {2}(?:(-\w), )?(--[\w-]+)( [<[])?/gm)].flatMap(([, short, long, value]) =>
    [short, long].filter((flag) => flag !== undefined).map((flag) => (value === undefined ? flag : `${flag}=`)),
  );
}

/** The fields that commands print with `-o json`, from a running cluster. */
export function jsonFields(triarch: Run, dataDir: string, snapshot: string): Promise<Surface> {
  const cluster = ["--data-dir", dataDir];
  const commands = {
    status: cluster,
    "member list": cluster,
    "snapshot status": [snapshot],
    "snapshot schedule": cluster,
    "snapshot list": [...cluster, "--directory", dirname(snapshot)],
    "wal verify": [join(dataDir, "m1")],
  };
  return printedFields(triarch, commands);
}

/** The same for the commands that take long, and whose output has nothing of the stored data. */
export function disruptiveJsonFields(triarch: Run, dataDir: string): Promise<Surface> {
  const cluster = ["--data-dir", dataDir];
  return printedFields(triarch, { "move-leader": cluster, "drill run leader-kill": cluster });
}

async function printedFields(triarch: Run, commands: Readonly<Record<string, readonly string[]>>): Promise<Surface> {
  const surface: Surface = {};
  for (const [command, args] of Object.entries(commands)) {
    const output: unknown = JSON.parse(await triarch([...command.split(" "), ...args, "-o", "json"]));
    surface[command] = [...new Set(fieldsOf(output, ""))].sort();
  }
  return surface;
}

/** Each field's path, and also `path: type` for a scalar that is not null. */
export function fieldsOf(value: unknown, path: string): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => fieldsOf(item, `${path}[]`));
  if (typeof value !== "object") return [`${path}: ${typeof value}`];
  return Object.entries(value ?? {}).flatMap(([name, field]) => [
    `${path}.${name}`,
    ...fieldsOf(field, `${path}.${name}`),
  ]);
}

/** The names of `before` that `now` lacks. */
export function missingFrom(before: Surface, now: Surface): string[] {
  return Object.entries(before).flatMap(([key, names]) => {
    const present = new Set(now[key]);
    const missing = names.filter((name) => !present.has(name));
    return missing.map((name) => `${key}: ${name}`);
  });
}

/** The keys and names of `now` that none of `earlier` has. */
export function addedTo(earlier: readonly Surface[], now: Surface): Surface {
  const added: Surface = {};
  for (const [key, names] of Object.entries(now)) {
    const known = new Set(earlier.flatMap((surface) => surface[key] ?? []));
    const newNames = names.filter((name) => !known.has(name));
    if (newNames.length > 0 || !earlier.some((surface) => key in surface)) added[key] = newNames;
  }
  return added;
}
