import t from "tap";
import { concatBytes, seededRng, type Rng } from "@triarch/base";
import { encodeFrame, FrameDecoder, frameHeader, type FrameFailure } from "@triarch/grpc";

interface Outcome {
  readonly messages: readonly string[];
  readonly failure?: FrameFailure;
  readonly pendingBytes?: number;
}

const errorOf = (failure: FrameFailure): Error => new Error(failure.code, { cause: failure });

/** The obvious decoder, which sees all bytes at once. */
function decodeWhole(bytes: Uint8Array, messageBytesMax: number): Outcome {
  const messages: string[] = [];
  let rest = Buffer.from(bytes);
  while (rest.length >= 5) {
    const sizeBytes = rest.readUInt32BE(1);
    if (rest[0] !== 0) return { messages, failure: { code: "compressed" } };
    if (sizeBytes > messageBytesMax) return { messages, failure: { code: "tooLarge", sizeBytes, messageBytesMax } };
    if (rest.length < 5 + sizeBytes) break;
    messages.push(rest.subarray(5, 5 + sizeBytes).toHex());
    rest = rest.subarray(5 + sizeBytes);
  }
  return { messages, pendingBytes: rest.length };
}

/** Sizes gather at the limit. Some frames have a flag set, and some streams end early. */
function randomStream(rng: Rng, messageBytesMax: number): Uint8Array {
  const frames = Array.from({ length: 1 + rng.int(6) }, () => {
    const length = rng.int(4) === 0 ? messageBytesMax + rng.int(2) : rng.int(messageBytesMax + 1);
    const message = Uint8Array.from({ length }, () => rng.int(256));
    const cut = rng.int(length + 1);
    const frame = encodeFrame(message.subarray(0, cut), message.subarray(cut));
    if (rng.int(12) === 0) frame[0] = rng.int(2) === 0 ? 1 : 1 + rng.int(255);
    return frame;
  });
  const bytes = concatBytes(frames);
  return rng.int(4) === 0 ? bytes.subarray(0, rng.int(bytes.length)) : bytes;
}

t.test("any chunk boundaries give the result of decoding all bytes at once", async (t) => {
  const wrong: string[] = [];
  const endings = new Set<string>();
  for (let seed = 1; seed <= 1_000; seed++) {
    const rng = seededRng(seed);
    const messageBytesMax = rng.int(rng.int(2) === 0 ? 8 : 400);
    const bytes = randomStream(rng, messageBytesMax);
    const decoder = new FrameDecoder(messageBytesMax, errorOf);
    const messages: Uint8Array[] = [];
    let [start, end] = [0, 0];
    let failure: unknown;
    try {
      for (; start < bytes.length; start = end) {
        end = start + rng.int(rng.int(4) === 0 ? 1_000 : 7);
        messages.push(...decoder.push(bytes.subarray(start, end)));
        if (decoder.bufferedBytes > 2 * decoder.pendingBytes) wrong.push(`seed ${seed}: too much memory is held`);
      }
    } catch (error) {
      failure = (error as Error).cause;
    }
    // Messages are compared last, so one that a later chunk overwrites is noticed. `start` follows the accepted chunks.
    const actual = {
      messages: messages.map((message) => message.toHex()),
      pendingBytes: decoder.pendingBytes,
      failure,
    };
    const accepted = decodeWhole(bytes.subarray(0, start), messageBytesMax);
    const whole = decodeWhole(bytes.subarray(0, end), messageBytesMax);
    const pendingBytes = whole.pendingBytes ?? actual.pendingBytes;
    const expected = { messages: accepted.messages, pendingBytes, failure: whole.failure };
    if (accepted.failure !== undefined) wrong.push(`seed ${seed}: a bad prefix was not rejected at once`);
    if (JSON.stringify(actual) !== JSON.stringify(expected)) wrong.push(`seed ${seed}: the results differ`);
    endings.add(whole.failure?.code ?? (pendingBytes === 0 ? "complete" : "incomplete"));
  }
  t.strictSame(wrong, []);
  t.strictSame([...endings].sort(), ["complete", "compressed", "incomplete", "tooLarge"]);
});

t.test("a message within one chunk is not copied", async (t) => {
  const chunk = concatBytes([encodeFrame(Uint8Array.of(1)), encodeFrame(Uint8Array.of(2, 3))]);
  const decoder = new FrameDecoder(2, errorOf);
  t.strictSame(
    decoder.push(chunk).map((message) => message.buffer === chunk.buffer),
    [true, true],
  );
  t.equal(decoder.bufferedBytes, 0);
});

t.test("the prefix is a zero flag and an unsigned big-endian length", async (t) => {
  t.equal(frameHeader(0x01020304).toHex(), "0001020304");
  t.throws(() => new FrameDecoder(10, errorOf).push(frameHeader(0xffff_ffff)), { message: "tooLarge" });
});
