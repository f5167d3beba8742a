// Authorizes by RBAC and webhooks, in the configured order; the first that allows or denies decides.
//
// Administrators, the cluster's components and health checks never depend on a webhook, so the cluster keeps running and
// can be repaired while one is down.
import { type JsonObject, type JsonValue, textAt } from "@triarch/apimachinery";
import {
  type Authorizer,
  administratorsGroup,
  nodeNameOf,
  type PolicyRule,
  type RequestAttributes,
  type UserInfo,
} from "@triarch/auth";
import type { Platform } from "@triarch/platform";
import { accessReviewSpec, type RequestDetails } from "./access-review-spec.ts";
import { ReviewWebhook, type WebhookEndpoint, type WebhookEnvironment } from "./review-webhook.ts";
import { withPendingDecisions } from "./pending-decisions.ts";

export interface AuthorizationWebhook extends WebhookEndpoint {
  readonly authorizedTtlMs: number;
  readonly unauthorizedTtlMs: number;
  readonly failurePolicy: "NoOpinion" | "Deny";
  /** Each takes the review's spec, and throws if its evaluation fails. */
  readonly conditions: readonly ((spec: JsonObject) => JsonValue)[];
}

export type AuthorizerStep = "RBAC" | AuthorizationWebhook;

export interface Decision {
  readonly allowed: boolean;
  /** A webhook denied it, as opposed to nothing allowing it. */
  readonly denied?: boolean;
  /** The reason that a webhook gave. */
  readonly reason?: string;
  /** A webhook failed, and nothing allowed the request. */
  readonly error?: string;
}

export interface ChainOptions extends WebhookEnvironment {
  /** The Node authorizer and RBAC. */
  readonly local: Authorizer;
  readonly componentUsers: ReadonlySet<string>;
}

interface WebhookStep {
  readonly settings: AuthorizationWebhook;
  readonly webhook: ReviewWebhook;
}

const allowed: Decision = { allowed: true };
const noOpinion: Decision = { allowed: false };
const healthPaths: ReadonlySet<string> = new Set(["/healthz", "/livez", "/readyz"]);

export class AuthorizerChain {
  readonly #platform: Platform;
  readonly #options: ChainOptions;
  #steps: readonly ("RBAC" | WebhookStep)[] = ["RBAC"];

  constructor(platform: Platform, options: ChainOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  /** Discards the cached decisions. */
  configure(steps: readonly AuthorizerStep[]): void {
    this.#steps = steps.map((settings) => {
      if (settings === "RBAC") return settings;
      const ttlMsOf = (status: JsonObject): number =>
        status["allowed"] === true ? settings.authorizedTtlMs : settings.unauthorizedTtlMs;
      const type = { group: "authorization.k8s.io", kind: "SubjectAccessReview", ttlMsOf };
      return { settings, webhook: new ReviewWebhook(this.#platform, settings, type, this.#options) };
    });
  }

  /** What RBAC grants. Webhooks cannot list their rules. */
  rulesFor(user: UserInfo, namespace: string): readonly PolicyRule[] {
    return this.#options.local.rulesFor(user, namespace);
  }

  usesWebhooksFor(user: UserInfo): boolean {
    if (this.#steps.length === 1 || user.groups.includes(administratorsGroup)) return false;
    return nodeNameOf(user) === undefined && !this.#options.componentUsers.has(user.name);
  }

  /** Synchronous unless a webhook must be consulted. It never rejects. */
  decide(user: UserInfo, attributes: RequestAttributes, details?: () => RequestDetails): Decision | Promise<Decision> {
    const isAllowedLocally = this.#options.local.allows(user, attributes);
    if (!this.usesWebhooksFor(user)) return isAllowedLocally ? allowed : noOpinion;
    const isHealthCheck = attributes.kind === "path" && healthPaths.has(attributes.path);
    if (isAllowedLocally && (isHealthCheck || this.#steps[0] === "RBAC")) return allowed;
    return this.#consult(accessReviewSpec(user, attributes, details?.() ?? {}), isAllowedLocally);
  }

  /**
   * Runs code that authorizes synchronously, such as a CEL expression. When a check needs a webhook, `work` is
   * interrupted and run again once the decision is known, so it must have no effect before its last check.
   */
  async withAuthorizer<T>(work: (authorizer: Authorizer) => T | Promise<T>): Promise<T> {
    const { local } = this.#options;
    if (this.#steps.length === 1) return work(local);
    const decide = (user: UserInfo, attributes: RequestAttributes): boolean | Promise<boolean> => {
      const decision = this.decide(user, attributes);
      return decision instanceof Promise ? decision.then(({ allowed }) => allowed) : decision.allowed;
    };
    return withPendingDecisions(decide, (checks) => work({ ...local, ...checks }));
  }

  async #consult(spec: JsonObject, isAllowedLocally: boolean): Promise<Decision> {
    let undecided = noOpinion;
    for (const step of this.#steps) {
      const decision = step === "RBAC" ? { allowed: isAllowedLocally } : await decisionOf(step, spec);
      if (decision.allowed || decision.denied === true) return decision;
      undecided = { ...undecided, ...decision };
    }
    return undecided;
  }
}

async function decisionOf({ settings, webhook }: WebhookStep, spec: JsonObject): Promise<Decision> {
  const failure = (why: string): Decision => ({
    allowed: false,
    denied: settings.failurePolicy === "Deny",
    error: `authorization webhook "${settings.name}" failed: ${why}`,
  });
  const matches = matchConditions(settings, spec);
  if (matches instanceof Error) return failure(matches.message);
  if (!matches) return noOpinion;
  const { groups, ...rest } = spec;
  const status = await webhook.review(settings.version === "v1" ? spec : { ...rest, group: groups });
  if (status === undefined) return failure("see the API server's log");
  const reason = textAt(status, "reason");
  const denied = status["denied"] === true;
  return { allowed: status["allowed"] === true && !denied, denied, ...(reason !== "" && { reason }) };
}

/** A false condition skips the webhook, even if another one fails. */
function matchConditions({ conditions }: AuthorizationWebhook, spec: JsonObject): boolean | Error {
  let result: true | Error = true;
  for (const condition of conditions) {
    try {
      const value = condition(spec);
      if (value === false) return false;
      if (value !== true) result = new Error("a match condition did not evaluate to a boolean");
    } catch (error) {
      result = error as Error;
    }
  }
  return result;
}
