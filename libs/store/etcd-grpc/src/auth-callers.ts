// Authenticates each call and binds the services to its caller, so that no service sees the unrestricted server.
import type { Http2Session, IncomingHttpHeaders, ServerHttp2Stream } from "node:http2";
import type { TLSSocket } from "node:tls";
import { BoundedMap } from "@triarch/base";
import type { Credentials, EtcdServer } from "@triarch/etcd-server";
import type { Method } from "./grpc-server.ts";

/** The number of callers whose services are cached. The least recently used is evicted. */
const callersMax = 1_000;
/** No valid token is longer. Longer ones are truncated before caching and get "invalid auth token". */
const tokenCharactersMax = 4_096;

export type Methods = ReadonlyMap<string, Method>;

/**
 * Caches the methods of each caller by credentials. The identity behind the credentials is still resolved for every
 * request, so an expired token or a deleted user takes effect in the middle of a stream.
 */
export class Callers {
  readonly #server: EtcdServer;
  readonly #servicesOf: (server: EtcdServer) => Methods;
  readonly #known = new BoundedMap<string, Methods>(callersMax);
  /** The last entry of `#known`. Most ports have one caller, whose calls need no lookup. */
  #latest: { readonly credentials: Credentials; readonly methods: Methods } | undefined;

  constructor(server: EtcdServer, servicesOf: (server: EtcdServer) => Methods) {
    this.#server = server;
    this.#servicesOf = servicesOf;
  }

  /** Returns a promise if this member must first apply the entry that issued the token. The wait is bounded. */
  methodsFor(credentials: Credentials): Methods | Promise<Methods> {
    const known = this.#server.credentialsKnown(credentials);
    return known === undefined ? this.#methodsFor(credentials) : known.then(() => this.#methodsFor(credentials));
  }

  #methodsFor(credentials: Credentials): Methods {
    if (this.#latest !== undefined && isSameCaller(this.#latest.credentials, credentials)) return this.#latest.methods;
    const id = JSON.stringify([credentials.token, credentials.commonName]);
    const methods = this.#known.get(id) ?? this.#servicesOf(this.#server.as(credentials));
    this.#known.setNewest(id, methods);
    this.#latest = { credentials, methods };
    return methods;
  }
}

function isSameCaller(left: Credentials, right: Credentials): boolean {
  return left.token === right.token && left.commonName === right.commonName;
}

/** Reads a gRPC call's token or, failing that, its certificate's common name. The JSON gateway uses only tokens. */
export function credentialsOf(stream: Pick<ServerHttp2Stream, "session">, headers: IncomingHttpHeaders): Credentials {
  const token = tokenOf(headers);
  return token === undefined ? { commonName: commonNameOf(stream.session) } : { token };
}

export function tokenOf(headers: IncomingHttpHeaders): string | undefined {
  const given = headers["token"] ?? headers["authorization"];
  const token = Array.isArray(given) ? given[0] : given;
  return token === undefined ? undefined : token.slice(0, tokenCharactersMax);
}

const commonNames = new WeakMap<Http2Session, { readonly commonName: string | undefined }>();

/** The common name of the client's certificate, parsed once per connection. */
function commonNameOf(session: Http2Session | undefined): string | undefined {
  if (session === undefined) return undefined;
  const known = commonNames.get(session);
  if (known !== undefined) return known.commonName;
  const commonName = readCommonName(session);
  commonNames.set(session, { commonName });
  return commonName;
}

function readCommonName(session: Http2Session): string | undefined {
  const socket = session.socket as TLSSocket;
  // A plain socket lacks the property.
  if (!socket.authorized) return undefined;
  const name: unknown = socket.getPeerCertificate().subject.CN;
  return typeof name === "string" ? name : undefined;
}
