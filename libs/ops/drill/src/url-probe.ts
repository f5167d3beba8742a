// Requests to a user's own URL during a drill. Each opens a new connection, as a new client of that service would.
import { Agent, request } from "undici";

export interface UrlProbe {
  readonly name: string;
  readonly url: string;
  /** Default: any from 200 to 299. */
  readonly status: number | undefined;
  readonly contains: string | undefined;
  readonly caPem: string | undefined;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly failuresMax: number | undefined;
  readonly gapMsMax: number | undefined;
}

const responseBytesMax = 4 * 1024 * 1024;

/** @throws Error unless the response is the expected one. Redirects are not followed. */
export async function probeOnce({ url, status, contains, caPem, timeoutMs }: UrlProbe): Promise<true> {
  const dispatcher = new Agent({ connect: { ca: caPem, timeout: timeoutMs }, maxResponseSize: responseBytesMax });
  try {
    const { statusCode, body } = await request(url, { dispatcher, signal: AbortSignal.timeout(timeoutMs) });
    const content = await body.text();
    const isExpected = status === undefined ? statusCode >= 200 && statusCode < 300 : statusCode === status;
    if (!isExpected) throw new Error(`HTTP ${statusCode}`);
    if (contains !== undefined && !content.includes(contains))
      throw new Error("the response lacks the expected string");
    return true;
  } finally {
    await dispatcher.destroy();
  }
}
