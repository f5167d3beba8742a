// Runs one server as a process, like the API server's program, on plain HTTP on loopback. The arguments are its
// options and the checkout whose bundle it runs.
import { join } from "node:path";
import type * as program from "@triarch/apiserver";

// The bundle starts in half the time of the sources, during which the tests' load runs at full speed.
const { startApiServer } = (await import(join(process.argv[3] ?? "", "dist/apiserver.js"))) as typeof program;
const options = JSON.parse(process.argv[2] ?? "") as program.ServerOptions;
const stop = new AbortController();
process.once("SIGTERM", () => stop.abort());
// The server exits with its parent.
process.stdin.resume().once("end", () => process.exit(1));
const server = await startApiServer(options, stop.signal);
process.stdout.write("ready\n");
const stopped = new Promise<void>((resolve) => {
  if (stop.signal.aborted) resolve();
  else stop.signal.addEventListener("abort", () => resolve());
});
const failure = await Promise.race([stopped, server.failed]);
if (failure !== undefined) throw failure;
await server.close();
process.exit(0);
