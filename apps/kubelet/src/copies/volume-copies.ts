// The points, backups and restores of this node's volumes. Their code is loaded with the node's first volume.
import type { IncomingMessage, ServerResponse } from "node:http";
import {
  copyReportAnnotation,
  holdingOf,
  localPathNode,
  volumeCopies,
  type CopyReport,
  type NodeVolumeReport,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { resourceRefs } from "@triarch/client";
import { SerialTask } from "../model/serial-task.ts";
import type { CopiesOptions } from "./copies-context.ts";
import type { VolumeKeeper } from "./volume-keeper.ts";

/** Between two writes of the Node, during which changes of the report are gathered. */
const reportGapMs = 100;
const retryMs = 5_000;
/** Of each of the two. All annotations of an object may take 256 KiB. */
const reportLengthMax = 96 * 1024;
const requestsMax = 64;

export class VolumeCopies {
  readonly #options: CopiesOptions;
  readonly #writes: SerialTask;
  #keeper: Promise<VolumeKeeper> | undefined;
  #annotations: Readonly<Record<string, string>> = {};
  #requestCount = 0;
  #isClosed = false;

  constructor(options: CopiesOptions) {
    this.#options = options;
    this.#writes = new SerialTask(options.platform.timers, () =>
      this.#write().catch((error: unknown) => {
        options.logger.warn({ error: messageOf(error) }, "failed to report the volumes; retrying");
        return retryMs;
      }),
    );
  }

  /** The informers must have synced. */
  start(): void {
    const { persistentVolumes, nodes, nodeName, pools } = this.#options;
    // Any node may have had a volume that has moved.
    const mayConcern = (volume: PersistentVolume): boolean => {
      const { generation = 0, keepers = [] } = holdingOf(volume) ?? {};
      return localPathNode(volume) === nodeName || keepers.includes(nodeName) || generation > 0;
    };
    if (persistentVolumes.lister.list().some(mayConcern) || pools.roots().length > 0) this.#wake();
    else this.#setReport({}, []);
    persistentVolumes.onChange((event) => {
      const versions = event.type === "updated" ? [event.object, event.previous] : [event.object];
      if (this.#keeper !== undefined || versions.some(mayConcern)) this.#wake();
    });
    // A restore brings back an earlier report.
    nodes.onChange(() => this.#writes.request());
  }

  async serve(request: IncomingMessage, response: ServerResponse, url: URL): Promise<void> {
    if (this.#keeper === undefined) return void response.writeHead(404).end("this node has no volumes, or is starting");
    if (this.#requestCount === requestsMax) return void response.writeHead(429).end("too many requests for volumes");
    this.#requestCount += 1;
    try {
      await (await import("./volume-routes.ts")).serveVolumeRoute(await this.#keeper, request, response, url);
    } finally {
      this.#requestCount -= 1;
    }
  }

  close(): void {
    this.#isClosed = true;
    void this.#writes.close();
    void this.#keeper?.then((keeper) => keeper.close());
  }

  #wake(): void {
    if (this.#isClosed) return;
    this.#keeper ??= import("./volume-keeper.ts").then(
      ({ VolumeKeeper }) => new VolumeKeeper(this.#options, (volumes, copies) => this.#setReport(volumes, copies)),
    );
    void this.#keeper.then((keeper) => keeper.changed());
  }

  #setReport(report: NodeVolumeReport, copies: readonly CopyReport[] | undefined): void {
    // A command waits for each restore, so those come first if not all fit.
    const entries = Object.entries(report).sort(
      ([, left], [, right]) => Number(!left.restore) - Number(!right.restore),
    );
    this.#annotations = {
      [volumeCopies.reportAnnotation]: JSON.stringify(Object.fromEntries(fitting(entries))),
      ...(copies !== undefined && { [copyReportAnnotation]: JSON.stringify({ copies: fitting(copies) }) }),
    };
    this.#writes.request();
  }

  async #write(): Promise<undefined> {
    const { client, nodes, nodeName, platform } = this.#options;
    const node = nodes.lister.get(nodeName);
    const changes = Object.entries(this.#annotations).filter(
      ([key, text]) => node?.metadata?.annotations?.[key] !== text,
    );
    if (node === undefined || changes.length === 0) return;
    const metadata = { annotations: Object.fromEntries(changes) };
    await client.patch(resourceRefs.nodes, { name: nodeName }, { metadata }, { type: "merge" });
    await platform.timers.sleep(reportGapMs, { ref: false });
  }
}

function fitting<T>(entries: readonly T[]): readonly T[] {
  let length = 0;
  return entries.filter((entry) => (length += JSON.stringify(entry).length) <= reportLengthMax);
}
