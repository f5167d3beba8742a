/** Replaces the arguments that `ps` shows if they contain a token. `process.argv` keeps it. */
export function hideToken() {
  const args = process.argv.slice(2);
  const shown = args.map((word, i) => (args[i - 1] === "--token" ? "*" : word.replace(/^--token=.*/s, "--token=*")));
  if (shown.some((word, i) => word !== args[i])) process.title = ["triarch", ...shown].join(" ");
}
