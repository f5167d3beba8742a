// CEL identifiers, and the escaping of property names.

/** Words that CEL reserves for future use. */
export const reservedWords: ReadonlySet<string> = new Set(
  "as break const continue else for function if import let loop package namespace return var void while".split(" "),
);
/** Keywords, which cannot be used even as field names. */
export const literalWords: ReadonlySet<string> = new Set(["true", "false", "null", "in"]);

export function isCelIdentifier(text: string): boolean {
  return /^[A-Za-z_][A-Za-z0-9_]*$/.test(text) && !literalWords.has(text) && !reservedWords.has(text);
}

/** Escapes a property name as a CEL identifier. Returns `undefined` if that is not possible. */
export function escapedName(name: string): string | undefined {
  if (!/^[A-Za-z_./-][\w./-]*$/.test(name)) return undefined;
  if (literalWords.has(name) || reservedWords.has(name)) return `__${name}__`;
  if (!/__|[./-]/.test(name)) return name;
  return name
    .replaceAll("__", "__underscores__")
    .replaceAll(".", "__dot__")
    .replaceAll("-", "__dash__")
    .replaceAll("/", "__slash__");
}

const writtenOut: Readonly<Record<string, string>> = { underscores: "__", dot: ".", dash: "-", slash: "/" };

/** The inverse of `escapedName`. */
export function unescapedName(name: string): string {
  if (!name.includes("__")) return name;
  const word = /^__([a-z]+)__$/.exec(name)?.[1];
  if (word !== undefined && !Object.hasOwn(writtenOut, word)) return word;
  return name.replace(/__(underscores|dot|dash|slash)__/g, (_, sign: string) => writtenOut[sign] ?? "");
}
