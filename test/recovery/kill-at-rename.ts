// Preloaded into a command: sends it SIGKILL after its Nth rename. Every durable step of a recovery is a rename.
import files from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";

const { rename } = files;
let remaining = Number(process.env["KILL_AFTER_RENAMES"]);
files.rename = async (from, to) => {
  await rename(from, to);
  if (--remaining === 0) process.kill(process.pid, "SIGKILL");
};
syncBuiltinESMExports();
