// The text of a body that is meant to be one.
import { isUtf8 } from "node:buffer";
import { badRequest, StatusError } from "@triarch/api";
import { utf8Text } from "@triarch/base";

/** Decoders put U+FFFD for what is no UTF-8: other data than the client has would be stored. @throws StatusError 400 */
export function bodyText(body: Uint8Array): string {
  if (!isUtf8(body)) throw new StatusError(badRequest("the body is not UTF-8; binary data is sent in base64"));
  return utf8Text(body);
}
