// Decodes request bodies that must be text.
import { isUtf8 } from "node:buffer";
import { badRequest, StatusError } from "@triarch/apimachinery";
import { decodeText, utf8Text } from "@triarch/base";

/** Rejects invalid UTF-8, which decoding would silently replace with U+FFFD. @throws StatusError 400 */
export function bodyText(body: Uint8Array): string {
  if (!isUtf8(body)) throw new StatusError(badRequest("the body is not UTF-8; binary data is sent in base64"));
  return utf8Text(body);
}

/** Like `bodyText`, but YAML may also be UTF-16 with a byte order mark. @throws StatusError 400 */
export function yamlBodyText(body: Uint8Array): string {
  try {
    return decodeText(body);
  } catch (cause) {
    const message = "the body is not UTF-8, or UTF-16 with a byte order mark; binary data is sent in base64";
    throw new StatusError(badRequest(message), { cause });
  }
}
