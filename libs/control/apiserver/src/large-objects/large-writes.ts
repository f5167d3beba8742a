// Decides from a request's bytes whether a worker handles it. Some kinds cost several times as much for each value.
import { decodeProtobuf, isProtobuf } from "@triarch/api";
import { StatusError } from "@triarch/apimachinery";
import type { ResourceCall } from "../handlers/api.ts";
import { isCausedByStorage } from "../request/failures.ts";
import { isLargeJson, largeValuesMin } from "../request/large-documents.ts";
import type { ApiRequest } from "../request/response.ts";

/** Defaults and admission multiply the values of a new pod's containers. */
const largePodValuesMin = 4_000;
/** Validating an IPv6 address or range takes 15 to 50 µs. A slice of 100 endpoints stays below these. */
const largeAddressValuesMin = 2_000;
const largeRangeValuesMin = 600;
const largeIpv6AddressesMin = 600;
/** Shorter YAML has few values unless it has many commas, brackets or lines. */
const largeYamlBytesMin = 64 * 1024;

const valuesMinByKind: ReadonlyMap<string, number> = new Map([
  ["Endpoints", largeAddressValuesMin],
  ["EndpointSlice", largeAddressValuesMin],
  ["NetworkPolicy", largeRangeValuesMin],
  ["Service", largeRangeValuesMin],
]);

/** The number of values from which the request's body, or the stored object, counts as large. */
export function valuesMinOf({ info, resource }: ResourceCall): number {
  if (resource.custom !== undefined || info.verb === "get") return largeValuesMin;
  if (resource.kind === "Pod" && info.verb === "create") return largePodValuesMin;
  return valuesMinByKind.get(resource.kind) ?? largeValuesMin;
}

export function isLargeBody({ body, headers }: ApiRequest, valuesMin: number): boolean {
  const type = headers["content-type"] ?? "";
  if (valuesMin < largeValuesMin && hidesValues(type, body, valuesMin)) return true;
  if (hasManyAddresses(body, valuesMin)) return true;
  if (body.length < 2 * valuesMin) return false;
  if (!isProtobuf(body)) return isLargeJson(body, valuesMin) || isLargeYaml(type, body);
  try {
    decodeProtobuf(body, undefined, valuesMin);
    return false;
  } catch (error) {
    return isOverWorkLimit(error);
  }
}

/** Clients send a server-side apply as JSON under a type of YAML, and its handler then uses the JSON parser. */
function isLargeYaml(type: string, body: Uint8Array): boolean {
  return /yaml/i.test(type) && body.length >= largeYamlBytesMin && !(/apply-patch/i.test(type) && isJson(body));
}

function isJson(body: Uint8Array): boolean {
  try {
    JSON.parse(latin1(body));
    return true;
  } catch {
    return false;
  }
}

/** A list of bare addresses has few other values. It works on any encoding, and also counts times and escapes. */
export function hasManyAddresses(bytes: Uint8Array, valuesMin: number): boolean {
  if (valuesMin !== largeAddressValuesMin || bytes.length < 5 * largeIpv6AddressesMin) return false;
  return (
    latin1(bytes).split(/:[\da-f]{0,4}:[\da-f:]*|\\u00[346]/i, largeIpv6AddressesMin + 1).length > largeIpv6AddressesMin
  );
}

export function isOverWorkLimit(error: unknown): boolean {
  return error instanceof StatusError && error.status.reason === "RequestEntityTooLarge" && !isCausedByStorage(error);
}

/** Whether the body may make many values without commas: by copies, by aliases, or one on each line. */
function hidesValues(type: string, body: Uint8Array, valuesMin: number): boolean {
  if (!/yaml|json-patch/i.test(type)) return false;
  const text = latin1(body);
  // An escape can spell the operation too.
  if (/json-patch/i.test(type)) return /"copy"|\\u00[67]/.test(text);
  return (
    (/(?:^|[\s,:[{\0])&[^\s&]/.test(text) && text.includes("*")) ||
    text.split(/\r\n?|\n/, valuesMin).length === valuesMin
  );
}

function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1");
}
