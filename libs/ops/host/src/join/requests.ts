// Validates the bodies of the join protocol's requests. They come from anonymous clients.
import { isIpv4, isIpv6 } from "@triarch/apimachinery";
import type { HostCredentials, JoinRequest } from "@triarch/enrollment";
import { isCertificateName, isDnsName } from "@triarch/host-files";
import { HttpFailure } from "@triarch/supervisor";

const apiNamesMax = 100;
const csrLengthMax = 8_192;

function invalid(field: string): HttpFailure {
  return new HttpFailure(400, `the join request has no valid ${field}`);
}

function fieldsOf(body: unknown): Readonly<Record<string, unknown>> {
  return Object(body) as Record<string, unknown>;
}

function isListOf(value: unknown, isValid: (item: string) => boolean): value is readonly string[] {
  return Array.isArray(value) && value.every((item) => typeof item === "string" && isValid(item));
}

/** @throws HttpFailure 400 */
export function parseJoinRequest(body: unknown): JoinRequest {
  const { name, secret, token, role, address, apiNames = [] } = fieldsOf(body);
  if (typeof name !== "string" || !isDnsName(name)) throw invalid("name");
  if (typeof secret !== "string" || secret.length < 32) throw invalid("secret");
  if (typeof token !== "string") throw invalid("token");
  if (role !== "server" && role !== "agent") throw invalid("role");
  if (typeof address !== "string" || !(isIpv4(address) || isIpv6(address))) throw invalid("address");
  if (!isListOf(apiNames, isCertificateName) || apiNames.length > apiNamesMax) throw invalid("apiNames");
  return { name, secret, token, role, address, ...(role === "server" ? { apiNames } : {}) };
}

/** @returns undefined if the body names no host */
export function parseCredentials(body: unknown): HostCredentials | undefined {
  const { name, secret } = fieldsOf(body);
  return typeof name === "string" && isDnsName(name) && typeof secret === "string" ? { name, secret } : undefined;
}

/** @throws HttpFailure 400 unless the body has at least `count` of them */
export function parseCsrs(body: unknown, count: number): readonly string[] {
  const { csrs } = fieldsOf(body);
  if (!isListOf(csrs, (csr) => csr.length <= csrLengthMax) || csrs.length < count) throw invalid("csrs");
  return csrs;
}

/** The address that a host has now. 0.2.0 does not send it. @throws HttpFailure 400 */
export function parseAddress(body: unknown): string | undefined {
  const { address } = fieldsOf(body);
  if (address === undefined || address === "") return undefined;
  if (typeof address === "string" && (isIpv4(address) || isIpv6(address))) return address;
  throw invalid("address");
}
