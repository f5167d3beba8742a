// A watch in protobuf: each event is a WatchEvent { type, object { raw } } behind its length, four bytes, the high one
// first. `raw` is a whole body with the envelope of its kind; the event itself has none.
import { concatBytes } from "@triarch/base";
import protobuf from "protobufjs/minimal.js";

/** @param body of an object, in its envelope */
export function watchFrame(type: string, body: Uint8Array): Uint8Array {
  const raw = protobuf.Writer.create().uint32(firstField).uint32(body.length).finish();
  const event = protobuf.Writer.create().uint32(firstField).string(type);
  const start = event
    .uint32(secondField)
    .uint32(raw.length + body.length)
    .finish();
  const length = new Uint8Array(4);
  new DataView(length.buffer).setUint32(0, start.length + raw.length + body.length);
  return concatBytes([length, start, raw, body]);
}

/** Tags of fields with a length. */
const firstField = (1 << 3) | 2;
const secondField = (2 << 3) | 2;
