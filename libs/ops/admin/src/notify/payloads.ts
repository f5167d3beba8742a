// The HTTP request that tells one kind of receiver of a notice. Pure.
import { hash } from "node:crypto";
import type { Receiver } from "@triarch/host-files";
import type { Incident, Notice } from "./journal.ts";

export interface Message extends Notice, Pick<Incident, "code" | "key"> {
  readonly cluster: string;
  readonly incidentId: string;
  readonly sinceMs: number;
}

export interface HttpPayload {
  readonly url: string;
  readonly contentType?: string;
  /** Absent in a GET. */
  readonly body?: string;
}

/** An alert is sent again each minute. This outlasts a night without any server, in which it must not look resolved. */
const alertLifetimeMs = 86_400_000;
const testAlertLifetimeMs = 300_000;
/** Discord's Slack-compatible hook rejects more than 2,000 characters. */
const chatLengthMax = 1_700;

export function messageOfNotice(cluster: string, { id, code, key, failures }: Incident, notice: Notice): Message {
  const sinceMs = Math.min(...failures.map((failure) => failure.sinceMs));
  return { ...notice, cluster, incidentId: id, code, key, sinceMs };
}

export function httpPayload(
  { kind, url }: Exclude<Receiver, { kind: "mail" }>,
  message: Message,
  nowMs: number,
): HttpPayload {
  const json = (body: unknown): HttpPayload => ({ url, contentType: "application/json", body: JSON.stringify(body) });
  switch (kind) {
    case "heartbeat":
      return { url };
    case "webhook":
      return json(webhookBody(message));
    case "alertmanager": {
      const lifetimeMs = message.code === "test" ? testAlertLifetimeMs : alertLifetimeMs;
      return json([alertOf(message, new Date(nowMs + lifetimeMs).toISOString())]);
    }
    case "slack":
      return json({ text: chatText(message) });
    case "ntfy":
      return { url: ntfyUrl(url, message), contentType: "text/plain; charset=utf-8", body: message.text };
  }
}

function alertOf({ kind, cluster, incidentId, code, key, sinceMs, atMs, title, text }: Message, firingEnd: string) {
  const severity = key === "quorum" ? "critical" : "warning";
  return {
    labels: { alertname: "TriarchProblem", cluster, incident: incidentId, code, subject: key, severity },
    annotations: { summary: title, description: text },
    startsAt: new Date(sinceMs).toISOString(),
    // The clocks of two senders may differ, and Alertmanager rejects an end before the start.
    endsAt: kind === "resolved" ? new Date(Math.max(sinceMs, atMs)).toISOString() : firingEnd,
  };
}

/** Version 4 of what Alertmanager sends to a webhook, in which an alert that fires has Go's zero time as its end. */
function webhookBody(message: Message): object {
  const alert = alertOf(message, "0001-01-01T00:00:00Z");
  const status = message.kind === "resolved" ? "resolved" : "firing";
  const { alertname, incident } = alert.labels;
  const fingerprint = hash("sha256", JSON.stringify(alert.labels)).slice(0, 16);
  return {
    version: "4",
    groupKey: `{}:{alertname="${alertname}", incident="${incident}"}`,
    truncatedAlerts: 0,
    status,
    receiver: "triarch",
    groupLabels: { alertname, incident },
    commonLabels: alert.labels,
    commonAnnotations: alert.annotations,
    externalURL: "",
    alerts: [{ status, ...alert, generatorURL: "", fingerprint }],
  };
}

/** In a code block, and with Slack's three escapes, a name can be neither a link nor a mention. */
function chatText({ title, text }: Message): string {
  const escaped = `${title}\n\n${text}`
    .replaceAll("```", "'''")
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;");
  const shown = escaped.length <= chatLengthMax ? escaped : `${escaped.slice(0, chatLengthMax).toWellFormed()}...`;
  return `\`\`\`\n${shown}\n\`\`\``;
}

/** Parameters, unlike headers, can have any character. The operator's own priority and tags stay. */
function ntfyUrl(topicUrl: string, { kind, title }: Message): string {
  const url = new URL(topicUrl);
  const isOver = kind === "resolved";
  url.searchParams.set("title", title);
  if (!url.searchParams.has("priority")) url.searchParams.set("priority", isOver ? "default" : "high");
  if (!url.searchParams.has("tags")) url.searchParams.set("tags", isOver ? "white_check_mark" : "warning");
  return url.href;
}
