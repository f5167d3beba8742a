import type { ChildProcessWithoutNullStreams } from "node:child_process";

/** @throws Error with its standard error if the program exits first */
export function firstLineOf(child: ChildProcessWithoutNullStreams, name: string): Promise<string> {
  let stderr = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
  return new Promise((resolve, reject) => {
    child.stdout.setEncoding("utf8").once("data", (line: string) => resolve(line.trim()));
    child.once("error", reject).once("close", () => reject(new Error(`${name} did not start: ${stderr}`)));
  });
}
