// Sends the node's reports to the API server's holder records.
import type { KubeClient } from "@triarch/client";
import { holderReportPath, type HolderReport, type HolderResponse } from "@triarch/failover";
import type { Platform } from "@triarch/platform";
import type { HolderKey } from "./holder-key.ts";

export interface HolderClientOptions {
  readonly client: Pick<KubeClient, "raw">;
  readonly timers: Platform["timers"];
  readonly nodeName: string;
  readonly key: Pick<HolderKey, "secret" | "save">;
}

const timeoutMs = 10_000;
/** The first report of a kubelet, and one after a proof or a restore, only learns the record's version. */
const attemptsMax = 3;

export class HolderClient {
  readonly #options: HolderClientOptions;
  #version = "";

  constructor(options: HolderClientOptions) {
    this.#options = options;
  }

  /**
   * Calls must not overlap.
   * @returns by uid, why wanted pods must wait; undefined from a server of 0.6, which keeps no records
   */
  async report(pods: Pick<HolderReport, "running" | "wanted">): Promise<Readonly<Record<string, string>> | undefined> {
    const { client, timers, nodeName: node, key } = this.#options;
    await key.save();
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const body = { node, secret: key.secret, version: this.#version, ...pods } satisfies HolderReport;
      const signal = timers.timeout(timeoutMs);
      const { statusCode, body: bytes } = await client.raw({ method: "POST", path: holderReportPath, body, signal });
      if (statusCode === 403 || statusCode === 404) return undefined;
      const text = new TextDecoder().decode(bytes);
      if (statusCode !== 200) throw new Error(`the API server responded with ${statusCode}: ${text.slice(0, 300)}`);
      const response = JSON.parse(text) as HolderResponse;
      this.#version = response.version;
      if (response.kind === "recorded") return response.obstacles;
    }
    throw new Error("the node's holder record keeps changing");
  }
}
