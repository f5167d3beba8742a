import { isNestedTooDeeply, jsonDepthMax } from "@triarch/base";
import { parseExactJson } from "./exact-json.ts";

export { isNestedTooDeeply, jsonDepthMax };

/** The `parseUntrustedJson` of @triarch/base, with exact int64 values. @throws SyntaxError, also past `jsonDepthMax` */
export function parseUntrustedJson(text: string): unknown {
  if (isNestedTooDeeply(text)) throw new SyntaxError("exceeded max depth");
  return parseExactJson(text);
}
