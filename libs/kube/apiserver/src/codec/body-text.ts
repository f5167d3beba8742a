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
  const isUtf16 = (body[0] === 0xff && body[1] === 0xfe) || (body[0] === 0xfe && body[1] === 0xff);
  if (!isUtf16) return bodyText(body);
  try {
    return decodeText(body);
  } catch (cause) {
    throw new StatusError(badRequest("the body is not valid UTF-16; send it as UTF-8"), { cause });
  }
}
