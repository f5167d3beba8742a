import { badRequest, StatusError } from "@triarch/apimachinery";

const int64Max = (1n << 63n) - 1n;

/**
 * Parses an integer query parameter like Go's `strconv.ParseInt` with 64 bits. Values above 2^53 are rounded.
 *
 * @returns undefined if the parameter is absent or empty
 * @throws StatusError 400
 */
export function queryInteger(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name);
  if (text === null || text === "") return undefined;
  const reject = (why: string) =>
    new StatusError(badRequest(`strconv.ParseInt: parsing ${JSON.stringify(text)}: ${why}`));
  if (!/^[+-]?\d+$/.test(text)) throw reject("invalid syntax");
  // Check the length first, so that a huge number is never parsed.
  const digits = text.replace(/^[+-]?0*/, "");
  if (digits.length > 19 || BigInt(`0${digits}`) > int64Max) throw reject("value out of range");
  return Number(text);
}
