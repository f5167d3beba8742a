// Pushes this server's report to the other servers, one line of JSON at a time, so that they need not poll for it.
import type { ServerResponse } from "node:http";
import { reportsContentType, type VirtualIpResponse } from "../peers/virtual-ip-probe.ts";

/** Anyone who reaches the port may subscribe. Further clients get a single report, and keep polling. */
export const subscribersMax = 32;
/** A stream then ends, which frees the place of a client that has vanished. */
export const reportsPerStream = 300;

export class ReportStreams {
  readonly #report: () => VirtualIpResponse;
  readonly #subscribers = new Map<ServerResponse, { reports: number }>();

  constructor(report: () => VirtualIpResponse) {
    this.#report = report;
  }

  subscribe(response: ServerResponse): void {
    if (response.destroyed) return;
    response.writeHead(200, { "content-type": reportsContentType });
    if (this.#subscribers.size >= subscribersMax) return void response.end(this.#line());
    this.#subscribers.set(response, { reports: 1 });
    response.once("close", () => this.#subscribers.delete(response)).write(this.#line());
  }

  publish(): void {
    const line = this.#line();
    for (const [response, sent] of this.#subscribers) {
      if (!response.write(line)) response.destroy();
      else if (++sent.reports === reportsPerStream) this.#end(response);
    }
  }

  endAll(): void {
    for (const response of this.#subscribers.keys()) this.#end(response);
  }

  #end(response: ServerResponse): void {
    this.#subscribers.delete(response);
    response.end();
  }

  #line(): string {
    return `${JSON.stringify(this.#report())}\n`;
  }
}
