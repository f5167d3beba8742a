/** What signals that the client has disconnected: the HTTP response, or the socket of an upgrade. */
export interface ClosingSource {
  readonly destroyed?: boolean;
  readonly stream?: { readonly destroyed: boolean };
  once(event: "close", listener: () => void): unknown;
}

/** An HTTP/2 response does not set `destroyed`, despite its type. Only its stream does. */
export function isOver(source: ClosingSource): boolean {
  return source.destroyed === true || source.stream?.destroyed === true;
}

/**
 * A signal that aborts when the client disconnects or the server aborts its remaining requests. It is created on first
 * use, because most requests never need it and a signal costs more than the rest of a small request.
 */
export class ClientSignal {
  readonly #source: ClosingSource;
  readonly #cut: AbortSignal;
  #signal: AbortSignal | undefined;

  constructor(source: ClosingSource, cut: AbortSignal) {
    this.#source = source;
    this.#cut = cut;
  }

  get(): AbortSignal {
    this.#signal ??= this.#make();
    return this.#signal;
  }

  #make(): AbortSignal {
    const gone = new AbortController();
    if (isOver(this.#source)) gone.abort();
    else this.#source.once("close", () => gone.abort());
    return AbortSignal.any([gone.signal, this.#cut]);
  }
}
