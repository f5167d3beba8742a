// The kubelet's side of `NodeVolumeAction` in @triarch/apimachinery. The caller is authorized.
import type { IncomingMessage, ServerResponse } from "node:http";
import { join } from "node:path";
import {
  changesPath,
  holdingOf,
  timeText,
  volumePathOf,
  type JobLine,
  type VolumeDetails,
} from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { archiveFiles, hasVolumeFailure, pointFolder, Switcher, VolumeError, type Home } from "@triarch/volumes";
import type { CopiesContext, OnStep } from "./copies-context.ts";
import type { KeptVolume } from "./kept-volume.ts";
import { verifyVolume } from "./verification.ts";
import type { VolumeKeeper } from "./volume-keeper.ts";
import { writeBody } from "./write-body.ts";

const progressMs = 1_000;
/** Of a transfer. */
const silenceMsMax = 300_000;

export async function serveVolumeRoute(
  keeper: VolumeKeeper,
  request: IncomingMessage,
  response: ServerResponse,
  url: URL,
): Promise<void> {
  const { context } = keeper;
  const [, , name = "", action] = url.pathname.split("/");
  const gone = new AbortController();
  response.once("close", () => gone.abort(new VolumeError("unavailable", "the caller has left")));
  response.setTimeout(silenceMsMax, () => response.destroy());
  try {
    if (url.pathname === changesPath) return await keeper.offers.serve(url.searchParams, response, gone.signal);
    if (action === "export-aside" || action === "discard-aside") {
      const aside = keeper.leftovers.aside(name, Number(url.searchParams.get("atMs")));
      if (action === "export-aside")
        return await sendFiles(context, aside.home.data, url.searchParams, response, gone.signal);
      await keeper.shelves.inTurn([name], () => keeper.shelves.remove(aside));
      return void response.end();
    }
    const kept = context.kept.get(name);
    if (kept === undefined) throw new VolumeError("notFound", `this node has no volume ${name}`);
    if (action === "upload") {
      await keeper.restores.upload(kept, url.searchParams.get("id") ?? "", request);
      return void response.end();
    }
    if (holdingOf(kept.volume)?.handover?.phase === "arriving")
      throw new VolumeError("notFound", "the volume is moving to this node; try again");
    if (!keeper.restores.isActive(kept)) await context.locate(kept);
    const { home } = kept;
    if (home === undefined) throw new VolumeError("notFound", "the volume has no directory; see `triarch status`");
    if (action === "details") response.end(JSON.stringify(await detailsOf(context, kept, home, gone.signal)));
    else if (action === "export")
      await exportPoint(context, { kept, home, query: url.searchParams }, response, gone.signal);
    else if (action === "backup") await runJob(context, response, (onStep) => keeper.backups.backUpNow(kept, onStep));
    else if (action === "verify")
      await runJob(context, response, (onStep) => kept.read(() => verifyVolume(context, kept, onStep, gone.signal)));
    else throw new VolumeError("notFound", `there is no action ${action}`);
  } catch (error) {
    if (response.headersSent || !hasVolumeFailure(error, "notFound", "invalid")) throw error;
    response.writeHead(error.failure.code === "notFound" ? 404 : 400, { connection: "close" }).end(error.message);
  }
}

async function detailsOf(
  { platform }: CopiesContext,
  kept: KeptVolume,
  home: Home,
  signal: AbortSignal,
): Promise<VolumeDetails> {
  const replaced = await new Switcher(platform, home, signal).lastReplaced();
  return { pointsAtMs: kept.points, replaced: replaced && { atMs: replaced.atMs, path: replaced.path } };
}

async function exportPoint(
  context: CopiesContext,
  { kept, home, query }: { readonly kept: KeptVolume; readonly home: Home; readonly query: URLSearchParams },
  response: ServerResponse,
  signal: AbortSignal,
): Promise<void> {
  const atMs = Number(query.get("atMs"));
  if (!kept.points.includes(atMs))
    throw new VolumeError("notFound", `the node has no point of ${atMs >= 0 ? timeText(atMs) : "that time"}`);
  using _pin = kept.pin(atMs);
  await sendFiles(
    context,
    join(pointFolder(home, atMs), "data"),
    query,
    response,
    AbortSignal.any([signal, kept.signal]),
  );
}

async function sendFiles(
  { platform }: CopiesContext,
  root: string,
  query: URLSearchParams,
  response: ServerResponse,
  signal: AbortSignal,
): Promise<void> {
  const path = volumePathOf(query.get("path") ?? "");
  if (path === undefined) throw new VolumeError("invalid", 'a path in a volume has no ".."');
  using tar = await archiveFiles(platform, root, path, signal);
  response.writeHead(200, { "content-type": "application/x-tar" });
  // The response ends only if the archive is whole.
  await writeBody(tar.stdout, response, signal);
  await tar.succeeded();
  response.end();
}

async function runJob<Result extends object>(
  { platform }: CopiesContext,
  response: ServerResponse,
  job: (onStep: OnStep) => Promise<Result>,
): Promise<void> {
  const lineOf = (line: JobLine<object>): string => `${JSON.stringify(line)}\n`;
  let progress: JobLine<object> = { kind: "progress", step: "waiting" };
  response.writeHead(200, { "content-type": "application/x-ndjson" }).flushHeaders();
  using _timer = platform.timers.every(
    progressMs,
    () => response.writableNeedDrain || response.write(lineOf(progress)),
  );
  const onStep: OnStep = (step, doneBytes, totalBytes) => {
    progress = {
      kind: "progress",
      step,
      ...(doneBytes !== undefined && totalBytes !== undefined && { doneBytes, totalBytes }),
    };
  };
  const last = await job(onStep).then(
    (result) => lineOf({ kind: "done", ...result }),
    (error: unknown) => lineOf({ kind: "failed", message: messageOf(error) }),
  );
  response.end(last);
}
