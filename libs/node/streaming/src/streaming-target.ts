// The backend of a kubelet's streams, which runs commands in containers and connects to pods' ports.
import type { Duplex, Readable, Writable } from "node:stream";

export interface CommandRequest {
  /** `attach` connects to the container's main process, and `command` is empty. */
  readonly kind: "exec" | "attach";
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  readonly command: readonly string[];
  readonly stdin: boolean;
  readonly stdout: boolean;
  /** Never together with `tty`: a terminal has one output. */
  readonly stderr: boolean;
  readonly tty: boolean;
}

export interface TerminalSize {
  readonly width: number;
  readonly height: number;
}

/** A stream is undefined if the client did not request it. */
export interface CommandStreams {
  readonly stdin: Readable | undefined;
  readonly stdout: Writable | undefined;
  readonly stderr: Writable | undefined;
  /** Sets the single handler. It is called immediately if a size has already arrived. */
  readonly onResize: (handler: (size: TerminalSize) => void) => void;
  /** Aborted when the client disconnects. The command should then be ended. */
  readonly signal: AbortSignal;
}

export interface PortRequest {
  readonly namespace: string;
  readonly pod: string;
  readonly port: number;
}

export interface StreamingTarget {
  /** Called before the upgrade is accepted. @throws StreamRefused */
  checkCommand(request: CommandRequest): Promise<void>;
  /** @throws StreamRefused */
  checkPod(request: Omit<PortRequest, "port">): Promise<void>;
  /** Resolves when the command has ended and all of its output was written; it does not end the streams. */
  run(request: CommandRequest, streams: CommandStreams): Promise<{ readonly exitCode: number }>;
  /** Connects to a pod's port. The signal cancels only the attempt. @throws Error whose message is shown to the client */
  connect(request: PortRequest, signal: AbortSignal): Promise<Duplex>;
}

/** Destroys a connection that `connect` returned before it knew that the port cannot be reached. */
export class ConnectFailure extends Error {
  override readonly name = "ConnectFailure";
}

/** Streaming cannot start. The client gets an ordinary HTTP error response. */
export class StreamRefused extends Error {
  override readonly name = "StreamRefused";
  readonly statusCode: number;
  constructor(statusCode: number, message: string) {
    super(message);
    this.statusCode = statusCode;
  }
}
