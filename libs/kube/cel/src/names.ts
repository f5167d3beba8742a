// Which words may be names of variables.

/** Words that the language keeps for itself; what comes after `in` only for later. */
export const reservedWords: ReadonlySet<string> = new Set(
  "as break const continue else for function if import let loop package namespace return var void while".split(" "),
);
/** Words that are no names anywhere, not even of fields. */
export const literalWords: ReadonlySet<string> = new Set(["true", "false", "null", "in"]);

export function isCelIdentifier(text: string): boolean {
  return /^[A-Za-z_][A-Za-z0-9_]*$/.test(text) && !literalWords.has(text) && !reservedWords.has(text);
}

/** How CEL calls a property: what identifiers lack is written out. `undefined` where there is no way. */
export function escapedName(name: string): string | undefined {
  if (!/^[A-Za-z_./-][\w./-]*$/.test(name)) return undefined;
  if (/^[a-z]+$/.test(name) && !isCelIdentifier(name)) return `__${name}__`;
  return name
    .replaceAll("__", "__underscores__")
    .replaceAll(".", "__dot__")
    .replaceAll("-", "__dash__")
    .replaceAll("/", "__slash__");
}

const writtenOut: Readonly<Record<string, string>> = { underscores: "__", dot: ".", dash: "-", slash: "/" };

/** The property that CEL calls so. */
export function unescapedName(name: string): string {
  if (!name.includes("__")) return name;
  const word = /^__([a-z]+)__$/.exec(name)?.[1];
  if (word !== undefined && !Object.hasOwn(writtenOut, word)) return word;
  return name.replace(/__(underscores|dot|dash|slash)__/g, (_, sign: string) => writtenOut[sign] ?? "");
}
