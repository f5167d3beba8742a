// A minimal gRPC client for load generation. Both servers get the same client, which does little beyond HTTP/2.
import { connect, type ClientHttp2Session, type ClientHttp2Stream } from "node:http2";
import { encodeFrame, FrameDecoder } from "@triarch/etcd-grpc";

export interface LoadTls {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

export interface LoadStream {
  send(message: Uint8Array): void;
  /** Sends the client's last message. */
  end(message: Uint8Array): void;
  close(): void;
}

/** These two headers never have multiple values. */
interface StatusHeaders {
  readonly "grpc-status"?: string;
  readonly "grpc-message"?: string;
}

/** Fits a Range response of 100,000 keys of 1 kB, with a margin. */
const responseBytesMax = 256 * 1024 * 1024;

const callHeaders = { ":method": "POST", "content-type": "application/grpc", te: "trailers" };

export class LoadConnection {
  readonly #session: ClientHttp2Session;

  constructor(url: string, tls: LoadTls) {
    this.#session = connect(url, { ...tls, settings: { initialWindowSize: 4 * 1024 * 1024 } });
    this.#session.on("error", () => undefined); // Each call reports the error.
  }

  ready(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#session.once("connect", () => resolve());
      this.#session.once("error", reject);
    });
  }

  /** @returns the response message */
  unary(path: string, message: Uint8Array): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const stream = this.#session.request({ ...callHeaders, ":path": path });
      const decoder = new FrameDecoder(responseBytesMax);
      let response: Uint8Array | undefined;
      let failure = "";
      const status = (headers: StatusHeaders): void => {
        const { "grpc-status": code = "0", "grpc-message": text = "" } = headers;
        if (code !== "0") failure = `${code}: ${text}`;
      };
      stream.on("response", (headers) => status(headers as StatusHeaders));
      stream.on("trailers", (headers) => status(headers as StatusHeaders));
      stream.on("data", (chunk: Buffer) => {
        for (const decoded of decoder.push(chunk)) response = decoded;
      });
      stream.on("error", reject);
      stream.on("close", () => {
        if (response !== undefined && failure === "") resolve(response);
        else reject(new Error(`${path}: ${failure || "no response"}`));
      });
      stream.end(encodeFrame(message));
    });
  }

  stream(path: string, onMessage: (message: Uint8Array) => void, onClose?: () => void): LoadStream {
    const stream: ClientHttp2Stream = this.#session.request({ ...callHeaders, ":path": path });
    const decoder = new FrameDecoder(responseBytesMax);
    stream.on("error", () => undefined);
    if (onClose !== undefined) stream.on("close", onClose);
    stream.on("data", (chunk: Buffer) => {
      for (const decoded of decoder.push(chunk)) onMessage(decoded);
    });
    return {
      send: (message) => void stream.write(encodeFrame(message)),
      end: (message) => void stream.end(encodeFrame(message)),
      close: () => stream.destroy(),
    };
  }

  close(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#session.destroyed) return resolve();
      this.#session.once("close", () => resolve());
      this.#session.destroy();
    });
  }
}
