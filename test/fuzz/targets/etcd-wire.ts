// What a client of the etcd port controls: gRPC framing, and requests as protobuf or as the gateway's JSON.
import assert from "node:assert/strict";
import { utf8 } from "@triarch/base";
import { encodeFrame, FrameDecoder, GrpcError } from "@triarch/etcd-grpc";
import * as proto from "@triarch/etcd-proto";
import { type MessageType, DecodeError } from "@triarch/protobuf";
import type { FuzzTarget } from "../target.ts";

const messageBytesMax = 2 * 1024 * 1024;
const key = utf8("/registry/pods/default/a");
const put = { key, value: utf8("value"), lease: 7n, prevKv: true };
const range = { key, rangeEnd: utf8("/s"), limit: 10, revision: 2 ** 40, sortOrder: 1 };
const txn = {
  compare: [{ key, target: proto.CompareTarget.mod, modRevision: 5 }],
  success: [{ requestPut: put }, { requestTxn: { success: [{ requestDeleteRange: { key } }] } }],
  failure: [{ requestRange: range }],
};

function decodeFrames(input: Uint8Array, chunkBytes: number): Buffer {
  const decoder = new FrameDecoder();
  const messages: Uint8Array[] = [];
  for (let offset = 0; offset < input.length; offset += chunkBytes) {
    for (const message of decoder.push(input.subarray(offset, offset + chunkBytes))) messages.push(message);
    assert.ok(decoder.bufferedBytes <= 2 * decoder.pendingBytes, "memory follows what has arrived");
  }
  return Buffer.concat(messages.map((message) => encodeFrame(message)));
}

const framing: FuzzTarget = {
  name: "etcd-grpc-frames",
  seeds: [
    encodeFrame(proto.PutRequest.encode(put)),
    Buffer.concat([encodeFrame(), encodeFrame(key), encodeFrame(key)]),
  ],
  dictionary: [encodeFrame(), Uint8Array.of(0, 0, 0x20, 0, 0)],
  inputBytesMax: messageBytesMax,
  growing: { "one large message": (sizeBytes) => encodeFrame(new Uint8Array(sizeBytes)) },
  run(input) {
    const whole = decodeFrames(input, input.length);
    assert.ok(whole.equals(input.subarray(0, whole.length)), "the messages are a prefix of the input");
    assert.ok(whole.equals(decodeFrames(input, 3 + (input.length % 29))), "chunk boundaries do not matter");
  },
  isRejection: (error) => error instanceof GrpcError,
};

interface Codec {
  readonly binarySeed: Uint8Array;
  readonly jsonSeed: string;
  decode(bytes: Uint8Array): void;
  fromJson(json: unknown): void;
}

/** A request that was accepted is written to the log, so every member must be able to read it back. */
function codec<Init, Message extends Init>(type: MessageType<Message, Init>, seed: Init): Codec {
  const assertStable = (message: Message): void => {
    const encoded = type.encode(message);
    assert.equal(Buffer.compare(type.encode(type.decode(encoded)), encoded), 0, `${type.name} survives a round trip`);
  };
  return {
    binarySeed: type.encode(seed),
    jsonSeed: JSON.stringify(type.toJson(seed)),
    decode: (bytes) => assertStable(type.decode(bytes)),
    fromJson: (json) => assertStable(type.fromJson(json)),
  };
}

const codecs: readonly Codec[] = [
  codec(proto.TxnRequest, txn),
  codec(proto.PutRequest, put),
  codec(proto.RangeRequest, range),
  codec(proto.WatchRequest, { createRequest: { key, startRevision: 3, filters: [0, 1], watchId: 2 } }),
  codec(proto.LeaseGrantRequest, { id: -1n, ttl: 60 }),
  codec(proto.MemberAddRequest, { peerUrls: ["https://a:2380"], isLearner: true }),
  codec(proto.AuthenticateRequest, { name: "root", password: "secret" }),
  codec(proto.AuthRoleGrantPermissionRequest, { name: "reader", perm: { key, rangeEnd: key } }),
  codec(proto.InternalRaftRequest, { header: { id: 2n ** 63n, username: "root", authRevision: 4 }, txn }),
];

/** The first byte of an input selects the message type. */
const codecOf = (input: Uint8Array): Codec | undefined => codecs[(input[0] ?? 0) % codecs.length];
const selecting = (index: number, body: Uint8Array): Uint8Array => Buffer.concat([Uint8Array.of(index), body]);

const protobuf: FuzzTarget = {
  name: "etcd-protobuf",
  seeds: codecs.map(({ binarySeed }, index) => selecting(index, binarySeed)),
  dictionary: [Uint8Array.of(...Array<number>(9).fill(0xff), 1), Uint8Array.of(0x7b), Uint8Array.of(0x12, 0)],
  inputBytesMax: messageBytesMax,
  growing: {
    "empty operations": (sizeBytes) => selecting(0, Buffer.alloc(sizeBytes & ~1, Uint8Array.of(0x12, 0))),
    "nested groups": (sizeBytes) => selecting(0, Buffer.alloc(sizeBytes, 0x7b)),
  },
  run: (input) => codecOf(input)?.decode(input.subarray(1)),
  isRejection: (error) => error instanceof DecodeError,
};

const gatewayJson: FuzzTarget = {
  name: "etcd-gateway-json",
  seeds: codecs.map(({ jsonSeed }, index) => selecting(index, utf8(jsonSeed))),
  dictionary: ["null", "[]", "{}", "1e999", "-1", "0.5", '"18446744073709551616"', '"__proto__"', '"\\ud800"'],
  inputBytesMax: 2 * messageBytesMax,
  growing: {
    "nested transactions": (sizeBytes) => {
      const depth = Math.floor(sizeBytes / 32);
      return selecting(0, utf8(`${'{"success":[{"request_txn":'.repeat(depth)}{}${"}]}".repeat(depth)}`));
    },
    "a long number": (sizeBytes) => selecting(2, utf8(`{"limit":"${"9".repeat(sizeBytes)}"}`)),
  },
  run: (input) => codecOf(input)?.fromJson(JSON.parse(Buffer.from(input.subarray(1)).toString())),
  isRejection: (error) => error instanceof DecodeError || error instanceof SyntaxError,
};

export const targets: readonly FuzzTarget[] = [framing, protobuf, gatewayJson];
