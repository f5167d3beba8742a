import { once } from "node:events";
import { text } from "node:stream/consumers";
import type { ConnectionOptions, TlsOptions, TLSSocket } from "node:tls";
import { dayMs, trustEveryCa } from "@triarch/pki";
import { ca, clientTls, crossCertificatePem, issue, nextCa, serverTls } from "./credentials.ts";
import { contract, errorCode, listen, next } from "./worlds.ts";

const host = "127.0.0.1";
const greet = (socket: TLSSocket): void => void socket.on("error", () => undefined).end("hello");
const alone = { ca: undefined };
const partial = { allowPartialTrustChain: true };
const successor = await issue(nextCa, "server");
const crossSigned = { ...successor, cert: `${successor.cert}\n${crossCertificatePem}` };
const successorClient = await issue(nextCa, "client");

const serverCases: [name: string, server: TlsOptions, client: ConnectionOptions, code?: string][] = [
  ["trusted", {}, {}],
  ["by name", {}, { servername: "api.test" }],
  ["another name", {}, { servername: "other.test" }, "ERR_TLS_CERT_ALTNAME_INVALID"],
  ["own identity check", {}, { servername: "other.test", checkServerIdentity: () => undefined }],
  ["unknown issuer", successor, {}, "UNABLE_TO_VERIFY_LEAF_SIGNATURE"],
  ["unknown issuer, partial chains", successor, partial, "UNABLE_TO_GET_ISSUER_CERT_LOCALLY"],
  ["unknown root", {}, { ca: nextCa.certificatePem }, "SELF_SIGNED_CERT_IN_CHAIN"],
  ["cross-signed", crossSigned, {}],
  ["cross-signed, new root", crossSigned, { ca: nextCa.certificatePem }],
  ["cross-signed, unknown root", crossSigned, { ca: clientTls.cert }, "UNABLE_TO_GET_ISSUER_CERT_LOCALLY"],
  ["intermediate as anchor", successor, { ca: crossCertificatePem }, "UNABLE_TO_GET_ISSUER_CERT"],
  ["intermediate as anchor, partial chains", successor, { ca: crossCertificatePem, ...partial }],
  ["leaf as anchor", alone, { ca: serverTls.cert, ...partial }],
  ["self-signed", { cert: nextCa.certificatePem, key: nextCa.keyPem }, {}, "DEPTH_ZERO_SELF_SIGNED_CERT"],
  ["expired", await issue(ca, "server", { validityDays: 1 }), {}, "CERT_HAS_EXPIRED"],
  ["not yet valid", await issue(ca, "server", { nowMs: Date.now() + dayMs }), {}, "CERT_NOT_YET_VALID"],
  ["client certificate", clientTls, {}, "INVALID_PURPOSE"],
  [
    "no common protocol",
    { ALPNProtocols: ["a"] },
    { ALPNProtocols: ["b"] },
    "ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL",
  ],
];

contract("the client verifies the server", async (t, network) => {
  for (const [name, server, client, code] of serverCases) {
    const port = await listen(t, network.createTlsServer({ ...serverTls, ...server }, greet));
    const socket = network.connectTls({ host, port, ...clientTls, ...client });
    t.equal(await text(socket).catch((error: NodeJS.ErrnoException) => error.code), code ?? "hello", name);
  }
});

const clientCases: [name: string, client: ConnectionOptions, code: string | null][] = [
  ["trusted", {}, null],
  ["no certificate", { cert: undefined, key: undefined }, "UNABLE_TO_GET_ISSUER_CERT"],
  ["unknown issuer", successorClient, "UNABLE_TO_VERIFY_LEAF_SIGNATURE"],
  ["server certificate", serverTls, "INVALID_PURPOSE"],
  ["expired", await issue(ca, "client", { validityDays: 1 }), "CERT_HAS_EXPIRED"],
];

contract("the server verifies the client", async (t, network) => {
  const server = network.createTlsServer({ ...serverTls, requestCert: true, rejectUnauthorized: false }, greet);
  const port = await listen(t, server);
  for (const [name, client, code] of clientCases) {
    network.connectTls({ host, port, ...clientTls, ...client }).resume();
    const { authorized, authorizationError } = await next<TLSSocket>(server, "secureConnection");
    t.same([authorized, authorizationError], [code === null, code], name);
  }
});

contract("a server that requires a certificate rejects the others", async (t, network) => {
  const server = network.createTlsServer({ ...serverTls, requestCert: true, handshakeTimeout: 200 }, greet);
  const port = await listen(t, server);
  const anonymous = network.connectTls({ host, port, ca: clientTls.ca }).resume();
  t.same(await Promise.all([errorCode(anonymous), errorCode(server, "tlsClientError")]), [
    "ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED",
    "ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE",
  ]);
  const connectSuccessor = () => network.connectTls({ host, port, ...clientTls, ...successorClient });
  const rejected = await Promise.all([text(connectSuccessor()).catch(() => ""), errorCode(server, "tlsClientError")]);
  t.same(rejected, ["", "ECONNRESET"]);

  server.setSecureContext({ ...serverTls, ca: crossCertificatePem });
  trustEveryCa(server);
  t.equal(await text(connectSuccessor()), "hello");

  const silent = network.connect({ host, port });
  t.equal(await errorCode(server, "tlsClientError"), "ERR_TLS_HANDSHAKE_TIMEOUT");
  silent.destroy();
});

contract("a key must match its certificate", async (t, network) => {
  t.throws(() => network.createSecureContext({ cert: serverTls.cert, key: clientTls.key }), {
    code: "ERR_OSSL_X509_KEY_VALUES_MISMATCH",
  });
});

contract("the handshake passes a relay, and a server takes connections from another listener", async (t, network) => {
  const server = network.createTlsServer({ ...serverTls, ...crossSigned, ALPNProtocols: ["b", "a"] }, greet);
  const port = await listen(
    t,
    network.createServer({}, (socket) => server.emit("connection", socket)),
  );
  const relay = network.createServer({ allowHalfOpen: true, pauseOnConnect: true }, (client) => {
    client.once("data", (hello: Buffer) => t.equal(hello[0], 0x16));
    client.pipe(network.connect({ host, port, allowHalfOpen: true })).pipe(client);
  });
  const secureContext = network.createSecureContext(clientTls);
  const socket = network.connectTls({ host, port: await listen(t, relay), secureContext, ALPNProtocols: ["a", "b"] });
  await once(socket, "secureConnect");
  const { subject, issuerCertificate: issuer } = socket.getPeerCertificate(true);
  const root = issuer.issuerCertificate;
  t.same([socket.alpnProtocol, subject.CN, issuer.subject.CN, root.subject.CN], ["b", "server", "next-ca", "ca"]);
  t.equal(root.issuerCertificate, root);
  t.equal(await text(socket), "hello");
});
