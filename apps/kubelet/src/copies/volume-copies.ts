// The points, backups and restores of this node's volumes. Their code is loaded with the node's first volume.
import type { IncomingMessage, ServerResponse } from "node:http";
import { localPathNode, volumeCopies, type NodeVolumeReport } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { resourceRefs } from "@triarch/client";
import { SerialTask } from "../model/serial-task.ts";
import type { CopiesOptions } from "./copies-context.ts";
import type { VolumeKeeper } from "./volume-keeper.ts";

/** Between two writes of the Node, during which changes of the report are gathered. */
const reportGapMs = 250;
const retryMs = 5_000;
/** Half of what all annotations of an object may take. */
const reportLengthMax = 128 * 1024;
const requestsMax = 64;

export class VolumeCopies {
  readonly #options: CopiesOptions;
  readonly #writes: SerialTask;
  #keeper: Promise<VolumeKeeper> | undefined;
  #report: string | undefined;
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
    const hasOwn = persistentVolumes.lister.list().some((volume) => localPathNode(volume) === nodeName);
    if (hasOwn || pools.roots().length > 0) this.#wake();
    else this.#setReport({});
    persistentVolumes.onChange((event) => {
      const versions = event.type === "updated" ? [event.object, event.previous] : [event.object];
      if (versions.some((volume) => localPathNode(volume) === nodeName)) this.#wake();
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
      ({ VolumeKeeper }) => new VolumeKeeper(this.#options, (report) => this.#setReport(report)),
    );
    void this.#keeper.then((keeper) => keeper.changed());
  }

  #setReport(report: NodeVolumeReport): void {
    // A command waits for each restore, so those come first if not all fit.
    const entries = Object.entries(report).sort(
      ([, left], [, right]) => Number(!left.restore) - Number(!right.restore),
    );
    let length = 0;
    const fitting = entries.filter((entry) => (length += JSON.stringify(entry).length) <= reportLengthMax);
    this.#report = JSON.stringify(Object.fromEntries(fitting));
    this.#writes.request();
  }

  async #write(): Promise<undefined> {
    const { client, nodes, nodeName, platform } = this.#options;
    const node = nodes.lister.get(nodeName);
    const key = volumeCopies.reportAnnotation;
    if (this.#report === undefined || node === undefined || node.metadata?.annotations?.[key] === this.#report) return;
    const metadata = { annotations: { [key]: this.#report } };
    await client.patch(resourceRefs.nodes, { name: nodeName }, { metadata }, { type: "merge" });
    await platform.timers.sleep(reportGapMs, { ref: false });
  }
}
