// Keeps the kubelet's port current with its certificate, its client CAs and the revoked client certificates.
import type { Server } from "node:https";
import {
  ClientGuard,
  isMatchingPair,
  revokedFileBeside,
  splitCertificates,
  trustEveryCa,
  watchFiles,
  type FileWatcher,
  type KeyPairPaths,
} from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";

export interface TlsFiles extends KeyPairPaths {
  readonly clientCaFile?: string;
}

export function followTlsFiles(
  platform: Platform,
  server: Server,
  { certificateFile, keyFile, clientCaFile }: TlsFiles,
  { clientCa, logger }: { readonly clientCa: string | Buffer; readonly logger: Logger },
): FileWatcher {
  let caPem = String(clientCa);
  const guard = new ClientGuard(
    { revokedFile: clientCaFile && revokedFileBeside(clientCaFile), caPem: () => caPem },
    { platform },
  );
  guard.watch(server, "close");
  const watcher = watchFiles(
    [certificateFile, keyFile, ...(clientCaFile === undefined ? [] : [clientCaFile])],
    {
      onChange: (contents) => {
        const [cert = "", key = "", ca = caPem] = contents.map(String);
        if (!isMatchingPair({ certificatePem: cert, keyPem: key }))
          throw new Error(`${certificateFile} does not match ${keyFile}`);
        // TLS would accept an empty file and then trust the system's CAs.
        if (splitCertificates(ca).length === 0) throw new Error(`${clientCaFile} has no certificate`);
        server.setSecureContext({ cert, key, ca });
        trustEveryCa(server);
        caPem = ca;
      },
      onError: (error) => logger.warn({ error }, "cannot reload the serving certificate"),
    },
    { platform },
  );
  return {
    close: () => {
      watcher.close();
      guard.close();
    },
  };
}
