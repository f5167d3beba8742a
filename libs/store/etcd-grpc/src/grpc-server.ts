// gRPC on node:http2: unary, server-streaming and bidirectional methods from one table. Measured at 26 us of server CPU per
// unary call against 46 us for @grpc/grpc-js (ADR 4).
import type { IncomingHttpHeaders, ServerHttp2Stream } from "node:http2";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { JsonValue, MessageType } from "@triarch/protobuf";
import { Call, piecesOf, type Encode, type Outgoing } from "./call.ts";
import type { PartialMessages } from "./partial-messages.ts";
import { RequestReader } from "./request-reader.ts";
import { GrpcError, grpcCodes } from "./status.ts";

/** The call information available to a method. */
export interface CallContext {
  readonly headers: IncomingHttpHeaders;
  /** Aborts when the client disconnects or its deadline passes. */
  readonly signal: AbortSignal;
}

export interface BidiHandler<In> {
  /** @returns false to pause reading until `resume()`; messages that were already read are still delivered */
  onMessage(message: In): boolean;
  /** The client will send no more. */
  onHalfClose(): void;
  onClose(): void;
}

/** Lets a bidirectional method end its call or resume reading. */
export interface BidiControl {
  readonly end: (error?: GrpcError) => void;
  /** Reads from the client again, after `onMessage` returned false. */
  readonly resume: () => void;
}

/** A method's codecs: protobuf, and JSON for the gateway. */
interface Codecs {
  readonly decode: (bytes: Uint8Array) => unknown;
  readonly encode: Encode;
  readonly fromJson: (json: unknown) => unknown;
  readonly toJson: (message: never) => JsonValue;
}

export type Method =
  | (Codecs & {
      readonly kind: "unary";
      readonly call: (request: never, context: CallContext) => Promise<unknown>;
    })
  | (Codecs & {
      readonly kind: "serverStream";
      readonly call: (request: never, out: Outgoing<never>, context: CallContext) => Promise<void>;
    })
  | (Codecs & {
      readonly kind: "bidi";
      readonly open: (out: Outgoing<never>, context: CallContext, control: BidiControl) => BidiHandler<never>;
    });

export function unary<In, InInit, Out, OutInit>(
  input: MessageType<In, InInit>,
  output: MessageType<Out, OutInit>,
  call: (request: In, context: CallContext) => Promise<OutInit>,
): Method {
  return { kind: "unary", ...codecs(input, output), call };
}

export function serverStream<In, InInit, Out, OutInit>(
  input: MessageType<In, InInit>,
  output: MessageType<Out, OutInit>,
  call: (request: In, out: Outgoing<OutInit>, context: CallContext) => Promise<void>,
): Method {
  return { kind: "serverStream", ...codecs(input, output), call };
}

export function bidi<In, InInit, Out, OutInit>(
  input: MessageType<In, InInit>,
  output: MessageType<Out, OutInit>,
  open: (out: Outgoing<OutInit>, context: CallContext, control: BidiControl) => BidiHandler<In>,
): Method {
  return { kind: "bidi", ...codecs(input, output), open };
}

function codecs<In, InInit, Out, OutInit>(input: MessageType<In, InInit>, output: MessageType<Out, OutInit>): Codecs {
  return {
    decode: (bytes) => input.decode(bytes),
    encode: (message: OutInit) => output.encode(message),
    fromJson: (json) => input.fromJson(json),
    toJson: (message: OutInit) => output.toJson(message),
  };
}

export interface Dispatcher {
  /** The paths of all served methods. */
  readonly paths: ReadonlySet<string>;
  /** Returns the methods bound to this call's caller, or a promise if the call has to wait briefly. */
  readonly methodsFor: (
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
  ) => ReadonlyMap<string, Method> | Promise<ReadonlyMap<string, Method>>;
  /** Validates the metadata of every call before it runs. @throws GrpcError */
  readonly admit: (headers: IncomingHttpHeaders) => void;
  /** Called when a stream opens. `fail` aborts it. @returns a function to call when the stream has closed */
  readonly streamOpened: (headers: IncomingHttpHeaders, fail: (error: GrpcError) => void) => () => void;
  /** Serves a request that is not gRPC. */
  readonly serveOther: (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => void;
  readonly onStarted?: (path: string) => void;
  readonly onFinished: (path: string, code: number, seconds: number) => void;
  readonly partial: PartialMessages;
  readonly logger: Logger;
}

/** Serves one HTTP/2 stream. */
export function serveStream(
  platform: Platform,
  dispatcher: Dispatcher,
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
): void {
  const path = headers[":path"] ?? "";
  stream.on("error", () => undefined); // a reset by the client; "close" follows
  if (headers[":method"] !== "POST" || !(headers["content-type"] ?? "").startsWith("application/grpc")) {
    return dispatcher.serveOther(stream, headers);
  }
  const startedAt = platform.clock.monotonicMs();
  dispatcher.onStarted?.(path);
  const call = new Call(platform, stream, path, (code) =>
    dispatcher.onFinished(path, code, (platform.clock.monotonicMs() - startedAt) / 1_000),
  );
  try {
    if (!dispatcher.paths.has(path)) {
      const [, service = "", name = ""] = path.split("/");
      throw new GrpcError(grpcCodes.unimplemented, `unknown method ${name} for service ${service}`);
    }
    dispatcher.admit(headers);
    call.setDeadline(headers["grpc-timeout"]);
    const methods = dispatcher.methodsFor(stream, headers);
    if (!(methods instanceof Promise)) return serveCall(dispatcher, call, methods.get(path), headers);
    methods.then(
      (known) => serveCall(dispatcher, call, known.get(path), headers),
      (error: unknown) => call.fail(error),
    );
  } catch (error) {
    call.fail(error);
  }
}

function serveCall(dispatcher: Dispatcher, call: Call, method: Method | undefined, headers: IncomingHttpHeaders): void {
  const { stream } = call;
  if (method === undefined || call.ended) return; // the call was cancelled or timed out while waiting
  try {
    if (method.kind !== "unary") {
      stream.once(
        "close",
        dispatcher.streamOpened(headers, (error) => call.fail(error)),
      );
    }
    const reader = new RequestReader(call, dispatcher.partial);
    if (method.kind === "bidi") serveBidi(method, call, reader, headers);
    else serveRequest(method, call, reader, headers);
  } catch (error) {
    call.fail(error);
  }
}

function serveRequest(
  method: Method & { readonly kind: "unary" | "serverStream" },
  call: Call,
  reader: RequestReader,
  headers: IncomingHttpHeaders,
): void {
  const context = contextOf(call, headers);
  reader.readOne((message) => {
    const done = async (): Promise<void> => {
      const request = method.decode(message) as never;
      if (method.kind === "unary") {
        const response = (await method.call(request, context)) as never;
        await call.sendLast(piecesOf(method.encode(response)));
      } else {
        await method.call(request, call.outgoing(method.encode), context);
        call.finish();
      }
    };
    done().catch((error: unknown) => call.fail(error));
  });
}

function serveBidi(
  method: Method & { readonly kind: "bidi" },
  call: Call,
  reader: RequestReader,
  headers: IncomingHttpHeaders,
): void {
  const handler = method.open(call.outgoing(method.encode), contextOf(call, headers), {
    end: (error) => (error === undefined ? call.finish() : call.fail(error)),
    resume: () => call.stream.resume(),
  });
  call.begin();
  reader.readEach((message) => handler.onMessage(method.decode(message) as never));
  call.stream.on("end", () => {
    if (!call.stream.closed) handler.onHalfClose();
  });
  call.stream.on("close", () => handler.onClose());
}

function contextOf(call: Call, headers: IncomingHttpHeaders): CallContext {
  return {
    headers,
    get signal() {
      return call.signal;
    },
  };
}

export { grpcTimeoutMs, sendBufferBytesMax, type Outgoing } from "./call.ts";
