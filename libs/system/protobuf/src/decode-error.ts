/** The protobuf or JSON input is malformed. */
export class DecodeError extends Error {
  override readonly name = "DecodeError";
}
