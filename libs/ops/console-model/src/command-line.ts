/** Joins words into a line for a POSIX shell, which reads each back unchanged. */
export function commandLine(...words: readonly (string | readonly string[])[]): string {
  return words.flat().map(quoted).join(" ");
}

function quoted(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}
