// Serves /livez to the supervisor on a unix socket. The supervisor restarts a component that stays silent there.
import { rmSync } from "node:fs";
import { createServer } from "node:http";

/** The supervisor sets this environment variable to the socket's path. */
export const livenessSocketVariable = "TRIARCH_LIVEZ_SOCKET";

/**
 * Does nothing without a supervisor. The socket does not keep the program running.
 * @param otherThreads resolves once the program's other event loops have turned
 */
export function serveLiveness(otherThreads: () => Promise<void> = () => Promise.resolve()): void {
  const path = process.env[livenessSocketVariable];
  if (path === undefined) return;
  const server = createServer((_request, response) => void otherThreads().finally(() => response.end("ok")));
  server.on("connection", (socket) => socket.unref());
  // A full disk must not stop the component. It only runs unwatched.
  server.on("error", (error) => process.stderr.write(`cannot serve /livez at ${path}: ${error.message}\n`));
  rmSync(path, { force: true });
  server.listen(path).unref();
}
