// Runs the servers' own restic against an endpoint on loopback. Other users of the machine do not know its password.
import { hash, timingSafeEqual } from "node:crypto";
import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import type { Platform } from "@triarch/platform";
import { runRestic } from "@triarch/volumes";
import { BackupError } from "../../io/errors.ts";
import { fileNames, parseResticTarget } from "../names.ts";
import { rejection, silenceMsMax, type NewRepository } from "../orders.ts";
import { sendFailure, sendJson } from "./restic-protocol.ts";

export interface OwnRun {
  readonly password: string;
  readonly args: readonly string[];
  /** What it does, as in "cannot …". */
  readonly purpose: string;
  readonly signal: AbortSignal;
  readonly serve: (request: IncomingMessage, response: ServerResponse) => Promise<void>;
}

const connectionsMax = 32;
const initMsMax = 60_000;

export async function runOwnRestic(platform: Platform, { serve, ...run }: OwnRun): Promise<void> {
  const credentials = `restic:${platform.random.bytes(24).toString("hex")}`;
  const digestOf = (header: string): Buffer => hash("sha256", header, "buffer");
  const expected = digestOf(`Basic ${Buffer.from(credentials).toString("base64")}`);
  const server = platform.network.createHttpServer({ requestTimeout: 0 }, (request, response) => {
    if (!timingSafeEqual(digestOf(request.headers.authorization ?? ""), expected))
      return void response.writeHead(401, { connection: "close" }).end();
    serve(request, response).catch((error: unknown) => sendFailure(request, response, error));
  });
  server.maxConnections = connectionsMax;
  server.timeout = silenceMsMax;
  await once(server.listen(0, "127.0.0.1"), "listening");
  try {
    const url = `rest:http://${credentials}@127.0.0.1:${(server.address() as AddressInfo).port}/`;
    await runRestic(platform, { ...run, url, isBackground: run.args[0] !== "init" });
  } finally {
    server.close().closeAllConnections();
  }
}

/** Runs `restic init` into memory, so that the servers can agree on one result before any of it is written. */
export async function initialFiles(
  platform: Platform,
  password: string,
  stopping: AbortSignal,
): Promise<NewRepository["files"]> {
  const files: Record<string, string> = {};
  const serve: OwnRun["serve"] = async (request, response) => {
    const name = (request.url ?? "").slice(1);
    const target = parseResticTarget(name);
    if (target?.kind === "list") return sendJson(response, 200, [], "application/vnd.x.restic.rest.v2");
    if (request.method !== "POST") throw rejection(404, "the repository is empty");
    if (target !== undefined) files[name] = (await buffer(request)).toString("base64");
    response.end();
  };
  const signal = AbortSignal.any([stopping, platform.timers.timeout(initMsMax)]);
  const args = ["init", "--repository-version", "2"];
  await runOwnRestic(platform, { password, args, purpose: "create the repository", signal, serve });
  if (Object.keys(files).length !== 2 || !(fileNames.config in files))
    throw new BackupError("restic has not written one key and a configuration; install restic 0.14 or later");
  return files;
}
