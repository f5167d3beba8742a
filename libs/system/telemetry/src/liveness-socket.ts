// Serves /livez and /readyz to the supervisor on a unix socket. The supervisor restarts a component that stays silent there.
import type { WithPlatform } from "@triarch/platform";
import type { HealthCheck } from "./health-server.ts";

/** The supervisor sets this environment variable to the socket's path. */
export const livenessSocketVariable = "TRIARCH_LIVEZ_SOCKET";

export interface LivenessOptions {
  /** Resolves once the program's other event loops have turned. */
  readonly otherThreads?: () => Promise<void>;
  readonly readyz?: () => readonly HealthCheck[];
}

/** Does nothing without a supervisor. The socket does not keep the program running. */
export function serveLiveness({
  platform,
  otherThreads = () => Promise.resolve(),
  readyz = () => [],
}: WithPlatform & LivenessOptions): void {
  const path = platform.process.env[livenessSocketVariable];
  if (path === undefined) return;
  const server = platform.network.createHttpServer({}, (request, response) => {
    if (request.url !== "/readyz") return void otherThreads().finally(() => response.end("ok"));
    const failures = readyz().flatMap((condition) => {
      const problem = condition.check();
      return problem === undefined ? [] : [{ name: condition.name, problem }];
    });
    const body = { failures, checkCount: readyz().length };
    response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(body));
  });
  server.on("connection", (socket) => socket.unref());
  // A full disk must not stop the component. It only runs unwatched.
  server.on("error", (error) => platform.process.stderr.write(`cannot serve /livez at ${path}: ${error.message}\n`));
  platform.files.rmSync(path, { force: true });
  server.listen(path).unref();
}
