// A volume's files are a tenant's input. While a program of root walks them, the tenant can replace a folder by a link to
// anywhere. So each such program gets a root of its own, with the system's programs and the folders that it works on, and
// without /proc, /dev or /etc.
import { sandboxProgram, type Command } from "./program.ts";

export interface Confinement {
  /** The folders that the program sees, by the path at which it sees them. */
  readonly writable?: Readonly<Record<string, string>>;
  readonly readOnly?: Readonly<Record<string, string>>;
  /** Folders in those that it sees as empty. */
  readonly hidden?: readonly string[];
}

const systemFolders = ["/usr", "/bin", "/sbin", "/lib", "/lib64", "/etc/ld.so.cache"];

export function confined({ writable = {}, readOnly = {}, hidden = [] }: Confinement, command: Command): Command {
  const binds = (flag: string, folders: Readonly<Record<string, string>>): string[] =>
    Object.entries(folders).flatMap(([inside, outside]) => [flag, outside, inside]);
  return [
    sandboxProgram,
    // The namespace of process ids ends every child with the program, and the program with its caller.
    ...["--die-with-parent", "--unshare-pid", "--cap-add", "ALL", "--chdir", "/", "--dir", "/tmp"],
    ...systemFolders.flatMap((folder) => ["--ro-bind-try", folder, folder]),
    // xfs_io does not start without a table of mounts.
    ...["--dev-bind", "/dev/null", "/dev/null", "--symlink", "/dev/null", "/etc/mtab"],
    ...binds("--bind", writable),
    ...binds("--ro-bind", readOnly),
    ...hidden.flatMap((folder) => ["--tmpfs", folder]),
    "--",
    ...command,
  ];
}

/** For work that no pod waits for. */
export function inBackground(command: Command): Command {
  return ["nice", "-n", "10", "ionice", "-t", "-c", "2", "-n", "7", ...command];
}

/** With these, tar keeps all that a file has. */
export const tarFlags = "--format=posix --numeric-owner --acls --xattrs --xattrs-include='*'";

/** Shell functions. `has ROOT PATH` is true if the path exists below the root, and no link leads to it. */
export const pathFunctions = `
is_folder() { [ -d "$1" ] && [ ! -L "$1" ]; }
has() {
  local folder=$1 rest=$2
  while is_folder "$folder" && [[ $rest == */* ]]; do folder+=/\${rest%%/*}; rest=\${rest#*/}; done
  is_folder "$folder" && { [ -e "$folder/$rest" ] || [ -L "$folder/$rest" ]; }
}`;
