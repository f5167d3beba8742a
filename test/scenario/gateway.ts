// What both worlds have on the gateway of the machines' subnet: the operator's client, and the provider's service.
import type { IncomingMessage, RequestListener } from "node:http";
import { text } from "node:stream/consumers";
import { messageOf } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { ProviderCall, Request, Response } from "@triarch/scenario";

const subnet = "192.0.2";
export const gateway = `${subnet}.1`;
export const virtualIp = `${subnet}.10`;
export const bucketPort = 9000;
export const providerPort = 9001;
const contentTypes = new Map([
  ["PATCH", "application/merge-patch+json"],
  ["APPLY", "application/apply-patch+yaml"],
]);

/** Those that machines may have. */
export function* addresses(): Generator<string, undefined> {
  for (let last = 11; last <= 254; last++) yield `${subnet}.${last}`;
}

export async function request(
  { network, timers }: Platform,
  { method, url, body, credentials, timeoutMs }: Request,
): Promise<Response> {
  const { token, certificates: [certificate] = [] } = credentials;
  const options = {
    method: method === "APPLY" ? "PATCH" : method,
    agent: false,
    rejectUnauthorized: false,
    cert: certificate?.certificatePem,
    key: certificate?.keyPem,
    signal: timers.timeout(timeoutMs),
    headers: {
      "content-type": contentTypes.get(method) ?? "application/json",
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    },
  };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    network.request(url, options, resolve).on("error", reject).end(JSON.stringify(body));
  });
  return { statusCode: response.statusCode ?? 0, text: await text(response) };
}

/** Serves `/VERB/CLUSTER_ID/MACHINE_NAME`. */
export function providerListener(respond: (call: ProviderCall) => Promise<string>): RequestListener {
  return (request, response) => {
    const [, verb = "", clusterId = "", machine = ""] = (request.url ?? "").split("/");
    text(request)
      .then((input) => respond({ verb, clusterId, machine, input }))
      .then(
        (output) => response.end(output),
        (error: unknown) => response.writeHead(500).end(messageOf(error)),
      );
  };
}
