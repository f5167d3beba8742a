// Serves restic's REST protocol, version 2, from a repository's folder.
import type { IncomingMessage, ServerResponse } from "node:http";
import { basename } from "node:path";
import { pipeline } from "node:stream/promises";
import { serviceUnavailable, StatusError } from "@triarch/apimachinery";
import { messageOf, type Clock } from "@triarch/base";
import { allowsResticRequest, type Right } from "../authorization.ts";
import { fileNames, isResticId, objectName, type ObjectType, type ResticTarget } from "../names.ts";
import { objectBytesMax, rejection } from "../orders.ts";
import { verified, type ByteRange, type Objects } from "./objects.ts";

export interface ResticCall {
  readonly objects: Objects;
  readonly repository: string;
  readonly target: ResticTarget;
  readonly right: Right;
  readonly clock: Clock;
}

/** restic renews a lock every five minutes, and takes one of this age for abandoned. */
const lockMsMax = 30 * 60_000;
const staleLocksRemovedMax = 4;

/** @throws StatusError | BackupError */
export async function serveRestic(call: ResticCall, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { objects, repository, target, right } = call;
  const { method = "GET" } = request;
  if (!allowsResticRequest(right, method, target)) throw rejection(403, `${repository} cannot be changed in this way`);
  if (target.kind === "list")
    return sendJson(response, 200, await listed(call, target.type), "application/vnd.x.restic.rest.v2");
  const name = `${repository}/${target.kind === "config" ? fileNames.config : objectName(target.type, target.id)}`;
  if (method === "GET") return download(objects, name, rangeOf(request.headers.range), response);
  if (method === "HEAD") {
    const found = await objects.stat(name);
    return void response.writeHead(found ? 200 : 404, { "content-length": found?.sizeBytes ?? 0 }).end();
  }
  if (method === "POST") await upload(objects, name, request);
  // A lock that the bucket keeps expires by its age, so restic need not try again.
  else if (!(await objects.remove(name)) && !name.startsWith(`${repository}/locks/`))
    throw rejection(403, "the bucket denies the deletion");
  response.writeHead(200, { "content-length": 0 }).end();
}

export function sendJson(
  response: ServerResponse,
  statusCode: number,
  value: unknown,
  type = "application/json",
): void {
  const body = Buffer.from(JSON.stringify(value));
  response.writeHead(statusCode, { "content-type": type, "content-length": body.length }).end(body);
}

/** A response that has begun is cut, so that the client sees that it is incomplete. */
export function sendFailure(request: IncomingMessage, response: ServerResponse, error: unknown): void {
  if (response.headersSent) return void response.destroy();
  const status = error instanceof StatusError ? error.status : serviceUnavailable(messageOf(error));
  sendJson(response, status.code, status);
  request.resume();
}

/**
 * An abandoned lock is left out, so that a killed prune stops no backup, and a killed backup no prune. The destination's
 * time decides, because the time in the lock is the node's.
 */
async function listed({ objects, repository, right, clock }: ResticCall, type: ObjectType): Promise<object[]> {
  const all = (await objects.list(`${repository}/${type}/`, "recursive")).objects;
  const stale = new Set(type === "locks" ? all.filter((lock) => clock.nowMs() - lock.modifiedAtMs > lockMsMax) : []);
  for (const { name } of right === "read" ? [] : [...stale].slice(0, staleLocksRemovedMax))
    await objects.remove(`${repository}/locks/${name}`);
  return all
    .filter((object) => !stale.has(object) && isResticId(basename(object.name)))
    .map(({ name, sizeBytes }) => ({ name: basename(name), size: sizeBytes }));
}

async function download(objects: Objects, name: string, range: ByteRange | undefined, response: ServerResponse) {
  const found = await objects.read(name, range);
  if (found === undefined) throw rejection(404, `${name} does not exist`);
  const { totalBytes, sizeBytes, chunks } = found;
  if (range !== undefined && sizeBytes === 0) throw rejection(416, `${name} ends before that range`);
  response.writeHead(range === undefined ? 200 : 206, {
    "content-type": "application/octet-stream",
    "content-length": sizeBytes,
    ...(range && { "content-range": `bytes ${range.first}-${range.first + sizeBytes - 1}/${totalBytes}` }),
  });
  await pipeline(chunks, response);
}

async function upload(objects: Objects, name: string, request: IncomingMessage): Promise<void> {
  const [sha256, sizeBytes] = [basename(name), Number(request.headers["content-length"])];
  if (!(sizeBytes > 0)) throw rejection(400, "an object needs a Content-Length above 0");
  if (sizeBytes > objectBytesMax) throw rejection(413, `an object may have at most ${objectBytesMax} bytes`);
  const chunks = verified(request.iterator({ destroyOnReturn: false }), sha256, sizeBytes);
  await objects.write(name, { sha256, sizeBytes, chunks });
}

function rangeOf(header: string | undefined): ByteRange | undefined {
  if (header === undefined) return undefined;
  const [, first, last] = /^bytes=(\d{1,15})-(\d{0,15})$/.exec(header) ?? [];
  if (first === undefined || (last && Number(last) < Number(first)))
    throw rejection(416, "a range must have the form bytes=FIRST-[LAST]");
  return { first: Number(first), last: last ? Number(last) : undefined };
}
