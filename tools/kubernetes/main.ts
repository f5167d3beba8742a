// `npm run kubernetes`: the routine for a release of Kubernetes. See docs/internals/kubernetes-releases.md.
const usage = `usage: npm run kubernetes -- record VERSION [--out DIR]
       npm run kubernetes -- compare VERSION [OPTION...]
`;

/** A command is loaded on demand, because `record` must not depend on the files that it regenerates. */
async function run([command, ...args]: readonly string[]): Promise<number> {
  switch (command) {
    case "record":
      return (await import("./record/command.ts")).recordCommand(args);
    case "compare":
      return (await import("./compare/command.ts")).compareCommand(args);
    default:
      process.stderr.write(usage);
      return 2;
  }
}

try {
  process.exitCode = await run(process.argv.slice(2));
} catch (error) {
  // Other classes, such as TypeError, are bugs and keep their stack.
  if (!(error instanceof Error) || error.name !== "Error" || error.cause !== undefined) throw error;
  process.stderr.write(`${error.message}\n`);
  process.exitCode = 1;
}
