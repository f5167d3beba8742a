// A small webhook with scripted responses and a certificate from the test CA.
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { exactJson, type JsonObject, parseExactJson } from "@triarch/apimachinery";
import { serving, testCa } from "./test-server.ts";

interface Review {
  readonly kind: string;
  readonly apiVersion: string;
  readonly request: JsonObject;
}

export type Respond = (request: JsonObject) => JsonObject | undefined;

export interface TestWebhook {
  readonly clientConfig: { readonly url: string; readonly caBundle: string };
  /** The requests received, in order. */
  readonly requests: JsonObject[];
  respond: Respond;
}

/** `respond` returns the response without its uid, or undefined to send no response. */
export async function startWebhook(t: { teardown(close: () => void): void }, respond: Respond): Promise<TestWebhook> {
  const hook = { requests: [] as JsonObject[], respond };
  const server = createServer({ cert: serving.certificatePem, key: serving.keyPem }, (incoming, reply) => {
    const parts: Buffer[] = [];
    incoming.on("data", (part: Buffer) => parts.push(part));
    incoming.on("end", () => {
      const { request, kind, apiVersion } = parseExactJson(Buffer.concat(parts).toString()) as Review;
      hook.requests.push(request);
      const response = hook.respond(request);
      if (response === undefined) return;
      reply.setHeader("content-type", "application/json");
      reply.end(exactJson({ kind, apiVersion, response: { uid: request["uid"], ...response } }));
    });
  });
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  t.teardown(() => {
    server.closeAllConnections();
    server.close();
  });
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/review`;
  return Object.assign(hook, {
    clientConfig: { url, caBundle: Buffer.from(testCa.certificatePem).toString("base64") },
  });
}
