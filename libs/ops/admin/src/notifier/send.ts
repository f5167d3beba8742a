// Sends one message to one receiver, within a time limit.
import { once } from "node:events";
import type { Receiver } from "@triarch/host-files";
import { knock, outboundAgent, outboundRequest, trustedCertificates } from "@triarch/net";
import type { Platform } from "@triarch/platform";
import { messageOf, OperationError } from "@triarch/reporting";
import { httpPayload, type HttpPayload, type Message } from "../notify/payloads.ts";

const sendTimeoutMs = 10_000;
const knockTimeoutMs = 3_000;
const defaultPorts: Readonly<Record<string, number>> = { "http:": 80, "https:": 443, "smtp:": 587, "smtps:": 465 };

/** @throws OperationError "unavailable", whose message has no secret */
export async function sendMessage(platform: Platform, receiver: Receiver, message: Message): Promise<void> {
  const signal = platform.timers.timeout(sendTimeoutMs);
  try {
    if (receiver.kind === "mail") await sendMail(platform, receiver, message, signal);
    else await sendHttp(platform, httpPayload(receiver, message, platform.clock.nowMs()), signal);
  } catch (error) {
    const cause = signal.aborted ? `no response in ${sendTimeoutMs / 1000} s` : messageOf(error).slice(0, 200);
    throw new OperationError("unavailable", cause);
  }
}

/** Returns when the receiver's port has responded or stayed silent. */
export async function knockAt(platform: Platform, receiver: Receiver): Promise<void> {
  await knock(platform, endpointOf(new URL(receiver.url)), knockTimeoutMs);
}

function endpointOf({ hostname, port, protocol }: URL): { readonly host: string; readonly port: number } {
  return { host: hostname.replace(/^\[|\]$/g, ""), port: Number(port || defaultPorts[protocol]) };
}

async function sendHttp(
  platform: Platform,
  { url, contentType, body }: HttpPayload,
  signal: AbortSignal,
): Promise<void> {
  const agent = outboundAgent(url.startsWith("https:") ? "https:" : "http:", { platform });
  const headers = { "user-agent": `triarch/${platform.version}`, ...(contentType && { "content-type": contentType }) };
  const content = body === undefined ? {} : { method: "POST", body };
  try {
    const response = await outboundRequest(url, { agent, signal, headers, ...content }, { platform });
    // The body is not read: it may be endless, or repeat the URL.
    const { statusCode = 0 } = response.on("error", () => undefined);
    if (statusCode >= 400) throw new Error(`HTTP ${statusCode}`);
    if (statusCode >= 300) throw new Error(`HTTP ${statusCode}, and a redirect is not followed`);
  } finally {
    agent.destroy();
  }
}

async function sendMail(
  platform: Platform,
  { url: text, from, to }: Extract<Receiver, { kind: "mail" }>,
  message: Message,
  signal: AbortSignal,
): Promise<void> {
  const { createTransport } = await import("nodemailer");
  const url = new URL(text);
  const auth = { user: decodeURIComponent(url.username), pass: decodeURIComponent(url.password) };
  const hasLogin = auth.user !== "";
  const endpoint = endpointOf(url);
  // The library's timeouts apply to each step. With a connection of our own, the signal ends the whole exchange.
  const connection = platform.network.connect({ ...endpoint, signal }).on("error", () => undefined);
  try {
    await once(connection, "connect", { signal });
    const options = {
      ...endpoint,
      connection,
      secure: url.protocol === "smtps:" || endpoint.port === 465,
      requireTLS: hasLogin,
      tls: { ca: trustedCertificates(), allowPartialTrustChain: true },
      auth: hasLogin ? auth : undefined,
    };
    const thread = `<${message.incidentId}.${message.cluster}@triarch.invalid>`;
    const { rejected } = await createTransport(options).sendMail({
      from: { name: "triarch", address: from },
      to: [...to],
      subject: message.title,
      text: message.text,
      references: thread,
      headers: { "Auto-Submitted": "auto-generated" },
    });
    // Another attempt would repeat the message for the other recipients, so only a test fails for this.
    if (rejected.length > 0 && message.code === "test") throw new Error(`it rejects ${rejected.join(", ")}`);
  } finally {
    connection.destroy();
  }
}
