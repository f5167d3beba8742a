// jose passes a token's header and claims to `JSON.parse` before any signature is checked.
import { isNestedTooDeeply, jsonDepthMax } from "@triarch/base";
import { base64url, errors } from "jose";

/** Call it before jose sees a token. @throws errors.JWTInvalid if the header or the claims are nested too deeply */
export function checkTokenDepth(token: string): void {
  if (token.split(".", 2).some(isSegmentTooDeep)) throw new errors.JWTInvalid("the token is nested too deeply");
}

function isSegmentTooDeep(segment: string): boolean {
  if (segment.length <= jsonDepthMax) return false;
  try {
    return isNestedTooDeeply(new TextDecoder().decode(base64url.decode(segment)));
  } catch (cause) {
    throw new errors.JWTInvalid("the token is not base64url", { cause });
  }
}
