// The command line of kube-apiserver or etcd. Reading a flag marks it, and `rejectUnread` fails for the others, so no
// flag is ignored by accident.
import { UsageError } from "../usage-error.ts";

export class KubeFlags {
  readonly #values = new Map<string, string[]>();
  readonly #read = new Set<string>();

  /** Takes `--name=value`, `--name value` and a bare `--name`, which means true. @throws UsageError */
  constructor(args: readonly string[]) {
    // envtest's argument templates can expand to nothing.
    const words = args.filter((word) => word !== "");
    for (let word = words.shift(); word !== undefined; word = words.shift()) {
      const [, written, inline] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(word) ?? [];
      if (written === undefined) throw new UsageError(`"${word}" is not a flag; write it as --name=value`);
      const value = inline ?? (words[0]?.startsWith("-") === false ? words.shift() : undefined) ?? "true";
      const name = written.replaceAll("_", "-");
      this.#values.set(name, [...(this.#values.get(name) ?? []), value]);
    }
  }

  /** The value of each occurrence. */
  all(name: string): readonly string[] {
    this.#read.add(name);
    return (this.#values.get(name) ?? []).filter((value) => value !== "");
  }

  /** The last value. */
  text(name: string): string | undefined {
    return this.all(name).at(-1);
  }

  required(name: string): string {
    return this.text(name) ?? this.fail(name, "is missing; add it");
  }

  /** The comma-separated items of all occurrences. */
  list(name: string): readonly string[] {
    return this.all(name).flatMap((value) => value.split(",").filter((item) => item !== ""));
  }

  count(name: string, max = Number.MAX_SAFE_INTEGER): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const value = /^\d+$/.test(text) ? Number(text) : 0;
    return value > 0 && value <= max ? value : this.fail(name, `must be a whole number from 1 to ${max}, not ${text}`);
  }

  choice<T extends string>(name: string, choices: readonly T[]): T | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const chosen = choices.find((choice) => choice === text);
    return chosen ?? this.fail(name, `cannot be ${text} on triarch; use ${choices.join(" or ")}`);
  }

  ignore(names: readonly string[]): void {
    for (const name of names) this.#read.add(name);
  }

  /** Fails for the flags that have not been read and start with `prefix`. */
  rejectUnread(why: string, prefix = ""): void {
    const unread = [...this.#values.keys()].filter((name) => name.startsWith(prefix) && !this.#read.has(name));
    if (unread.length > 0) throw new UsageError(unread.map((name) => `--${name} ${why}`).join("; "));
  }

  fail(name: string, why: string): never {
    throw new UsageError(`--${name} ${why}`);
  }
}
