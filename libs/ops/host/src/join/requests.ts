// Validates the bodies of the join protocol's requests. They come from anonymous clients.
import * as z from "zod/mini";
import { isIpv4, isIpv6 } from "@triarch/apimachinery";
import type { HostCredentials, JoinRequest } from "@triarch/cluster-api";
import { isCertificateName, isDnsName } from "@triarch/host-files";
import { isVersion } from "@triarch/plans";
import { HttpFailure } from "@triarch/supervisor";

const apiNamesMax = 100;
const csrLengthMax = 8_192;

const stringWhere = (isValid: (value: string) => boolean) => z.string().check(z.refine(isValid));
const name = stringWhere(isDnsName);
const address = stringWhere((value) => isIpv4(value) || isIpv6(value));

const joinRequest = z.object({
  name,
  secret: z.string().check(z.minLength(32)),
  token: z.string(),
  role: z.enum(["server", "agent"]),
  address,
  apiNames: z._default(z.array(stringWhere(isCertificateName)).check(z.maxLength(apiNamesMax)), []),
  version: z.optional(stringWhere(isVersion)),
  keyringVersion: z.optional(z.number()),
});
const credentials = z.object({ name, secret: z.string() });
const signingRequests = z.object({ csrs: z.array(z.string().check(z.maxLength(csrLengthMax))) });
const currentAddress = z.object({ address: z.optional(z.union([z.literal(""), address])) });

function invalid(field: string): HttpFailure {
  return new HttpFailure(400, `the join request has no valid ${field}`);
}

function parse<Schema extends z.ZodMiniObject>(schema: Schema, body: unknown): z.output<Schema> {
  const result = schema.safeParse(typeof body === "object" && body !== null && !Array.isArray(body) ? body : {});
  if (!result.success) throw invalid(String(result.error.issues[0]?.path[0]));
  return result.data;
}

/** @throws HttpFailure 400 */
export function parseJoinRequest(body: unknown): JoinRequest {
  const { apiNames, ...request } = parse(joinRequest, body);
  return request.role === "server" ? { ...request, apiNames } : request;
}

/** @returns undefined if the body names no host */
export function parseCredentials(body: unknown): HostCredentials | undefined {
  return credentials.safeParse(body).data;
}

/** @throws HttpFailure 400 unless the body has at least `count` of them */
export function parseCsrs(body: unknown, count: number): readonly string[] {
  const { csrs } = parse(signingRequests, body);
  if (csrs.length < count) throw invalid("csrs");
  return csrs;
}

/** The address that a host has now. @throws HttpFailure 400 */
export function parseAddress(body: unknown): string | undefined {
  return parse(currentAddress, body).address || undefined;
}
