// Bounds how many messages one decoding creates. An empty message takes two bytes on the wire and about seventy in
// memory. Decoding is synchronous, so one counter serves all types.
let messagesLeft = Infinity;

/** @returns undefined as soon as `decode` reads more than `messagesMax` messages, nested ones included */
export function withinMessageLimit<T>(messagesMax: number, decode: () => T): T | undefined {
  messagesLeft = messagesMax;
  try {
    return decode();
  } catch (error) {
    if (messagesLeft < 0) return undefined;
    throw error;
  } finally {
    messagesLeft = Infinity;
  }
}

export function countMessage(): void {
  if (messagesLeft === Infinity) return;
  messagesLeft -= 1;
  if (messagesLeft < 0) throw new RangeError("too many messages");
}
