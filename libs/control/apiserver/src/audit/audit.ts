// The audit log: audit.k8s.io/v1 events, one JSON document per line. Without a policy no `Audit` exists, so auditing
// costs nothing. A request logs one event after authentication and one when its response is ready. Watches, logs and
// tunnels log one when their response starts and one when it ends.
import { isIP } from "node:net";
import { exactJson, microTimeText } from "@triarch/apimachinery";
import type { RequestAttributes, UserInfo } from "@triarch/auth";
import type { Clock } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { Counter, type Logger, type Registry as MetricsRegistry } from "@triarch/telemetry";
import type { ApiResponse } from "../request/response.ts";
import type { RawRequest } from "../request/raw-request.ts";
import type { RequestInfo } from "../request/request-info.ts";
import { responseStatusOf, objectOfRequest, responseObject, withoutManagedFields } from "./bodies.ts";
import { LogFile } from "./log-file.ts";
import type { AuditPolicy, Decision, Stage } from "./policy.ts";

export interface AuditOptions {
  readonly policy: AuditPolicy;
  readonly logFile: string;
  readonly sizeBytesMax: number;
  readonly backupsMax: number;
}

export interface AuditSurroundings {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: MetricsRegistry;
}

/** What is known about a request after authentication. */
export interface ReceivedRequest {
  readonly raw: RawRequest;
  readonly info: RequestInfo;
  readonly attributes: RequestAttributes;
  /** Undefined if authentication failed. */
  readonly user: UserInfo | undefined;
  readonly receivedMs: number;
}

const userAgentLengthMax = 1024;

export class Audit {
  readonly #policy: AuditPolicy;
  readonly #file: LogFile;
  readonly #clock: Clock;
  readonly #events: Counter;

  constructor(
    platform: Platform,
    { policy, logFile, ...limits }: AuditOptions,
    { clock, logger, metrics }: AuditSurroundings,
  ) {
    this.#policy = policy;
    this.#clock = clock;
    this.#events = new Counter({
      name: "apiserver_audit_event_total",
      help: "Audit events written",
      registers: [metrics],
    });
    const errors = new Counter({
      name: "apiserver_audit_error_total",
      help: "Audit events that were lost",
      registers: [metrics],
      labelNames: ["plugin"],
    });
    const onLost = (lines: number, why: string): void => {
      errors.inc({ plugin: "log" }, lines);
      logger.error({ logFile, lines, why }, "audit events were lost");
    };
    this.#file = new LogFile(platform, { path: logFile, ...limits, clock, onLost });
  }

  /** @returns undefined if the policy excludes the request */
  begin(received: ReceivedRequest): AuditedRequest | undefined {
    const decision = this.#policy.decide(received.user, received.attributes);
    if (decision.level === "None") return undefined;
    const audited = new AuditedRequest(received, decision, this.#clock, (event) => {
      this.#events.inc();
      this.#file.write(exactJson(event));
    });
    audited.stage("RequestReceived");
    return audited;
  }

  async close(): Promise<void> {
    await this.#file.close();
  }
}

export class AuditedRequest {
  readonly #received: ReceivedRequest;
  readonly #decision: Decision;
  readonly #clock: Clock;
  readonly #write: (event: object) => void;
  readonly #event: Record<string, unknown>;
  #allowed = false;

  constructor(received: ReceivedRequest, decision: Decision, clock: Clock, write: (event: object) => void) {
    this.#received = received;
    this.#decision = decision;
    this.#clock = clock;
    this.#write = write;
    const { raw, info, user } = received;
    const agent = raw.headers["user-agent"];
    this.#event = {
      kind: "Event",
      apiVersion: "audit.k8s.io/v1",
      level: decision.level,
      auditID: raw.id,
      stage: "",
      requestURI: raw.url,
      verb: info.verb,
      user: user === undefined ? {} : userDocument(user),
      impersonatedUser: undefined,
      sourceIPs: sourceAddresses(raw),
      userAgent:
        agent !== undefined && agent.length > userAgentLengthMax
          ? `${agent.slice(0, userAgentLengthMax)}...TRUNCATED`
          : agent,
      objectRef: undefined,
    };
  }

  actsAs(user: UserInfo): void {
    this.#event["impersonatedUser"] = userDocument(user);
  }

  /** Records that the request was authorized. */
  allowed(): void {
    this.#allowed = true;
  }

  /** @param annotations the audit annotations that admission added */
  responded(response: ApiResponse, annotations: ReadonlyMap<string, string>): void {
    const event = this.#event;
    const { raw, info } = this.#received;
    const { level, omitManagedFields, hidesErrorDetails = false } = this.#decision;
    const status = responseStatusOf(response, info.verb, hidesErrorDetails);
    event["responseStatus"] = status;
    if (this.#allowed || status["code"] === 403) {
      const decision = this.#allowed ? "allow" : "forbid";
      event["annotations"] = {
        "authorization.k8s.io/decision": decision,
        "authorization.k8s.io/reason": "",
        ...Object.fromEntries(annotations),
      };
    }
    const kept = omitManagedFields ? withoutManagedFields : (object: unknown) => object;
    const sent = objectOfRequest(raw);
    event["objectRef"] = this.#objectRef(sent);
    if (level !== "Metadata") event["requestObject"] = kept(sent);
    if (level === "RequestResponse") {
      const { object, isTruncated } = responseObject(response);
      event["responseObject"] = kept(object);
      if (isTruncated) event["annotations"] = { ...(event["annotations"] as object), "audit.k8s.io/truncated": "true" };
    }
    if (response.kind === "document") return this.stage("ResponseComplete");
    this.stage("ResponseStarted");
    const over = (): void => this.stage("ResponseComplete");
    const signal = raw.signal();
    if (signal.aborted) over();
    else signal.addEventListener("abort", over, { once: true });
  }

  stage(stage: Stage): void {
    if (this.#decision.omitStages.includes(stage)) return;
    this.#event["objectRef"] ??= this.#objectRef(undefined);
    this.#write({
      ...this.#event,
      stage,
      requestReceivedTimestamp: microTimeText(this.#received.receivedMs),
      stageTimestamp: microTimeText(this.#clock.nowMs()),
    });
  }

  /** Fields that the path lacks, such as a created object's name, are taken from the request body. */
  #objectRef(sent: unknown): object | undefined {
    const { info, attributes } = this.#received;
    if (info.kind === "path" || attributes.kind === "path") return undefined;
    const meta = (sent as { readonly metadata?: Readonly<Record<string, unknown>> } | undefined)?.metadata ?? {};
    const { resource, subresource, group, version } = info;
    const given = (path: string, inObject: unknown): unknown => (path === "" ? inObject : path) || undefined;
    return {
      resource,
      namespace: given(info.namespace, meta["namespace"]),
      name: given(attributes.name, meta["name"]),
      uid: meta["uid"],
      apiGroup: group || undefined,
      apiVersion: version,
      resourceVersion: meta["resourceVersion"],
      subresource: subresource || undefined,
    };
  }
}

function userDocument({ name, uid, groups, extra }: UserInfo): object {
  return { username: name, uid: uid || undefined, groups, extra };
}

/** Lists addresses from the claimed origin to the direct peer. All but the last come from unverified headers. */
function sourceAddresses({ headers, remoteAddress }: RawRequest): readonly string[] {
  const text = (header: string | string[] | undefined): string => (header ?? "").toString();
  const named = [...text(headers["x-forwarded-for"]).split(","), text(headers["x-real-ip"])];
  const all = [...named.map((address) => address.trim()), remoteAddress ?? ""].filter((address) => isIP(address) > 0);
  return [...new Set(all)];
}
