// The unix socket through which commands control the supervisor. Only the owner of the data directory can connect.
import { once } from "node:events";
import type { IncomingMessage, Server } from "node:http";
import type { Platform } from "@triarch/platform";
import { supervisorFiles, type ProcessSpec } from "../processes/process-spec.ts";
import { HttpFailure, jsonListener, readJson } from "./http-json.ts";
import type { Supervisor } from "./supervisor.ts";

/** Listens on the data directory's socket, replacing a stale one. */
export async function serveControlSocket(platform: Platform, supervisor: Supervisor): Promise<Server> {
  const { socket } = supervisorFiles(platform, supervisor.options.paths);
  let registry: Promise<{ metrics(): Promise<string> }> | undefined;
  const server = platform.network.createHttpServer(
    {},
    jsonListener(async (request) => {
      if (request.url !== "/metrics") return handle(supervisor, request);
      registry ??= import("./metrics.ts").then(({ supervisorMetrics }) => supervisorMetrics(supervisor));
      return (await registry).metrics();
    }),
  );
  await platform.files.rm(socket, { force: true });
  await once(server.listen(socket), "listening");
  await platform.files.chmod(socket, 0o600);
  return server;
}

async function handle(supervisor: Supervisor, request: IncomingMessage): Promise<unknown> {
  const [, action = "", name = ""] = (request.url ?? "").split("/");
  if (action === "livez" || action === "readyz") return "ok";
  if (action === "status") return [...supervisor.processes.values()].map((child) => child.status);
  if (action === "shutdown") return void setImmediate(() => void supervisor.stop("requested"));
  if (supervisor.signal.aborted) throw new HttpFailure(503, "the supervisor is stopping");
  const { requests = {} } = supervisor.options;
  if (Object.hasOwn(requests, action)) return requests[action]?.(await readJson(request));
  const child = supervisor.processes.get(name);
  if (child === undefined) throw new HttpFailure(404, `the supervisor has no process "${name}"`);
  if (action === "start") child.start();
  else if (action === "hold") child.hold();
  else if (action === "kill") child.kill();
  else if (action === "stop") await child.stop();
  else if (action === "restart") await child.restartWith(((await readJson(request)) as Pick<ProcessSpec, "env">).env);
  else throw new HttpFailure(404, `the supervisor has no action "${action}"`);
  return child.status;
}
