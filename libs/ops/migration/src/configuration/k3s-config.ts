// k3s's flags, from its configuration files or from its command line.
import { isList, isObject, type JsonValue } from "@triarch/apimachinery";
import { shownKey } from "./outcomes.ts";

/** By long name. For a flag that is no list, the last value counts. */
export type K3sFlags = ReadonlyMap<string, readonly string[]>;

/** The message names the file, the cause and the remedy, and quotes no value. */
export class InvalidConfigurationError extends Error {
  override readonly name = "InvalidConfigurationError";
  readonly failure = { code: "invalidConfiguration" } as const;
}

const aliases: ReadonlyMap<string, string> = new Map([
  ["c", "config"],
  ["d", "data-dir"],
  ["i", "node-ip"],
  ["l", "log"],
  ["o", "write-kubeconfig"],
  ["s", "server"],
  ["t", "token"],
  ["kube-controller-arg", "kube-controller-manager-arg"],
  ["kube-cloud-controller-arg", "kube-cloud-controller-manager-arg"],
  ["no-deploy", "disable"],
]);

/**
 * A later file replaces a key's value, or with `KEY+` appends to it.
 * @param files config.yaml, and then its drop-ins in the order of their names
 * @throws InvalidConfigurationError
 */
export function k3sFlagsOfFiles(files: readonly { readonly file: string; readonly document: unknown }[]): K3sFlags {
  const flags = new Map<string, readonly string[]>();
  for (const { file, document = {} } of files) {
    const fields = document as JsonValue;
    if (!isObject(fields))
      throw new InvalidConfigurationError(`${file}: must be a map; write \`flag-name: value\` on each line`);
    if ("apiVersion" in fields || "mirrors" in fields)
      throw new InvalidConfigurationError(`${file}: is not k3s's config.yaml; pass it with the flag for its kind`);
    for (const [key, given] of Object.entries(fields)) {
      const name = longName(key.replace(/\+$/, ""));
      const values = (isList(given) ? given : [given]).map((value) => {
        if (typeof value !== "object" || value === null) return String(value ?? "");
        throw new InvalidConfigurationError(
          `${file}: ${shownKey(name)} must be a value or a list of values; put quotes around one that has a colon`,
        );
      });
      flags.set(name, key.endsWith("+") ? [...(flags.get(name) ?? []), ...values] : values);
    }
  }
  return flags;
}

/** @param args as in the annotation `k3s.io/node-args`, which has split each `--flag=value` in two */
export function k3sFlagsOfArguments(args: readonly string[]): K3sFlags {
  const flags = new Map<string, readonly string[]>();
  const rest = args.toReversed();
  const takeValue = (): string | undefined => (rest.at(-1)?.startsWith("-") === false ? rest.pop() : undefined);
  for (let word = rest.pop(); word !== undefined; word = rest.pop()) {
    if (!word.startsWith("-")) continue;
    const [given = "", ...attached] = word.replace(/^-+/, "").split("=");
    const name = longName(given);
    let value = attached.length > 0 ? attached.join("=") : takeValue();
    // The value of such a flag is a flag itself, which may have been split too.
    if (value === undefined && name.endsWith("-arg")) value = [rest.pop() ?? "", takeValue() ?? []].flat().join("=");
    flags.set(name, [...(flags.get(name) ?? []), value ?? "true"]);
  }
  return flags;
}

/**
 * The flags in effect. A Node records those of its files, followed by those of its command line, so its values come last.
 * A value that only the files have was added since k3s started.
 */
export function effectiveK3sFlags(files: K3sFlags, node: K3sFlags): K3sFlags {
  const merged = new Map(files);
  for (const [name, values] of node)
    merged.set(name, [...(files.get(name) ?? []).filter((value) => !values.includes(value)), ...values]);
  return merged;
}

function longName(name: string): string {
  return aliases.get(name) ?? name;
}

/** k3s reads YAML 1.1, which has more words for false. */
export function isOff(values: readonly string[] = []): boolean {
  return /^(false|f|no|n|off|0|)$/i.test(values.at(-1) ?? "");
}
