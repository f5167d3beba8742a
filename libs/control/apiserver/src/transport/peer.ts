// The client certificate behind a request, on HTTP/1.1 and HTTP/2. TLS verified it when the connection was made, so
// it is read once per connection.
import type { IncomingMessage } from "node:http";
import type { TLSSocket } from "node:tls";
import type { CertificateSubject } from "@triarch/auth";

type PeerCertificate = CertificateSubject | "untrusted" | undefined;

const subjects = new WeakMap<object, { readonly subject: PeerCertificate }>();

/** Undefined without TLS or without a certificate; "untrusted" for one that our CA did not sign for clients. */
export function certificateOf(raw: IncomingMessage): PeerCertificate {
  const session = (raw as unknown as Http2Request).stream?.session;
  const owner: object = session ?? raw.socket;
  const known = subjects.get(owner);
  if (known !== undefined) return known.subject;
  const subject = subjectOf((session?.socket ?? raw.socket) as Partial<TLSSocket>);
  subjects.set(owner, { subject });
  return subject;
}

/** The part of node:http2's compatibility request that the HTTP/1.1 type lacks. */
interface Http2Request {
  readonly stream?: { readonly session?: { readonly socket: TLSSocket } };
}

function subjectOf(socket: Partial<TLSSocket>): PeerCertificate {
  if (socket.getPeerCertificate === undefined) return undefined;
  // Without a certificate this is null or an empty object, whatever its type says.
  const shown = socket.getPeerCertificate() as {
    readonly subject?: Partial<Record<string, string | string[]>>;
    readonly valid_from: string;
    readonly valid_to: string;
    readonly serialNumber: string;
  } | null;
  const subject = shown?.subject;
  if (shown === null || subject === undefined) return undefined;
  if (socket.authorized !== true) return "untrusted";
  return {
    commonName: listOf(subject["CN"])[0] ?? "",
    organizations: listOf(subject["O"]),
    organizationalUnits: listOf(subject["OU"]),
    serialNumber: shown.serialNumber.toLowerCase(),
    notBeforeMs: Date.parse(shown.valid_from),
    notAfterMs: Date.parse(shown.valid_to),
  };
}

function listOf(value: string | string[] | undefined): readonly string[] {
  if (value === undefined) return [];
  return typeof value === "string" ? [value] : value;
}
