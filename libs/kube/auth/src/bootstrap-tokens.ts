// Kubernetes bootstrap tokens: `ID.SECRET`, stored as the Secret `bootstrap-token-ID` in kube-system.
import { createHash, timingSafeEqual } from "node:crypto";
import type { Clock } from "@triarch/base";
import type { WithPlatform } from "@triarch/platform";
import { invalidTokenText, type TokenVerifier } from "./authenticate.ts";
import type { UserInfo } from "./user.ts";

/** The group of every bootstrap token. Extra groups must start with it and a colon. */
export const bootstrappersGroup = "system:bootstrappers";
/** The `type` of a bootstrap token's Secret. */
export const bootstrapSecretType = "bootstrap.kubernetes.io/token";

/** A token and its two parts. The id is public. */
export interface BootstrapToken {
  readonly id: string;
  readonly secret: string;
  readonly token: string;
}

/** The fields of a Secret that authentication reads. `data` is base64. */
export interface BootstrapSecret {
  readonly type?: string;
  readonly metadata?: { readonly deletionTimestamp?: string };
  readonly data?: Readonly<Record<string, string>>;
}

/** Creates a random token. */
export function generateBootstrapToken({ platform }: WithPlatform<"random">): BootstrapToken {
  const random = (length: number): string =>
    Array.from({ length }, () => platform.random.int(36).toString(36)).join("");
  const [id, secret] = [random(6), random(16)];
  return { id, secret, token: `${id}.${secret}` };
}

/** @returns undefined if the string is not in bootstrap token format */
export function parseBootstrapToken(token: string): BootstrapToken | undefined {
  return /^[a-z0-9]{6}\.[a-z0-9]{16}$/.test(token)
    ? { id: token.slice(0, 6), secret: token.slice(7), token }
    : undefined;
}

/** The name of a token's Secret in kube-system. */
export function bootstrapSecretName(id: string): string {
  return `bootstrap-token-${id}`;
}

/** Builds the Secret that makes a token valid. */
export function bootstrapTokenSecret(
  { id, secret }: BootstrapToken,
  options: {
    readonly groups: readonly string[];
    readonly expiresAtMs?: number | undefined;
    readonly description?: string | undefined;
  },
) {
  const fields = {
    "token-id": id,
    "token-secret": secret,
    "usage-bootstrap-authentication": "true",
    "auth-extra-groups": options.groups.join(","),
    expiration: options.expiresAtMs === undefined ? "" : new Date(options.expiresAtMs).toISOString(),
    description: options.description ?? "",
  };
  const present = Object.entries(fields).filter(([, value]) => value !== "");
  return {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: bootstrapSecretName(id), namespace: "kube-system" },
    type: bootstrapSecretType,
    data: Object.fromEntries(present.map(([key, value]) => [key, Buffer.from(value).toString("base64")])),
  };
}

/** When a token expires: Infinity if it has no expiration, 0 if the expiration is malformed. */
export function bootstrapTokenExpiryMs(secret: BootstrapSecret): number {
  const expiration = field(secret, "expiration");
  if (expiration === "") return Infinity;
  return /^\d{4}-\d\d-\d\dT/.test(expiration) ? Date.parse(expiration) || 0 : 0;
}

/** Validates a token against its Secret. Only a caller with the right token learns that it has expired. */
export function checkBootstrapToken(
  token: BootstrapToken,
  secret: BootstrapSecret | undefined,
  nowMs: number,
): UserInfo | "invalid" | "expired" {
  if (secret?.type !== bootstrapSecretType || secret.metadata?.deletionTimestamp !== undefined) return "invalid";
  const digest = (value: string): Buffer => createHash("sha256").update(value).digest();
  const stored = `${field(secret, "token-id")}.${field(secret, "token-secret")}`;
  if (!timingSafeEqual(digest(stored), digest(token.token))) return "invalid";
  if (field(secret, "usage-bootstrap-authentication") !== "true") return "invalid";
  if (nowMs >= bootstrapTokenExpiryMs(secret)) return "expired";
  const groups = field(secret, "auth-extra-groups")
    .split(",")
    .filter((group) => group !== "");
  if (!groups.every((group) => /^system:bootstrappers:[a-z0-9:-]{0,255}[a-z0-9]$/.test(group))) return "invalid";
  return { name: `system:bootstrap:${token.id}`, uid: "", groups: [bootstrappersGroup, ...new Set(groups.sort())] };
}

/** Authenticates bootstrap tokens. They are valid for the API server's own `audiences` only. */
export function bootstrapTokenVerifier(options: {
  readonly findSecret: (name: string) => Promise<BootstrapSecret | undefined>;
  readonly audiences: readonly string[];
  readonly clock: Clock;
}): TokenVerifier {
  return {
    mayKnow: (token) => parseBootstrapToken(token) !== undefined,
    verify: async (text, wanted) => {
      const token = parseBootstrapToken(text);
      const audiences = options.audiences.filter((audience) => wanted.includes(audience));
      if (token === undefined || audiences.length === 0) return { kind: "refused", why: invalidTokenText };
      const user = checkBootstrapToken(
        token,
        await options.findSecret(bootstrapSecretName(token.id)),
        options.clock.nowMs(),
      );
      if (user === "expired") return { kind: "refused", why: `[${invalidTokenText}, bootstrap token has expired]` };
      return user === "invalid"
        ? { kind: "refused", why: invalidTokenText }
        : { kind: "authenticated", user, audiences };
    },
  };
}

function field(secret: BootstrapSecret, key: string): string {
  return Buffer.from(secret.data?.[key] ?? "", "base64").toString();
}
