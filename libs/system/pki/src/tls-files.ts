// Keeps a port current with its certificate, its client CAs and the revoked client certificates.
import type { Server } from "node:https";
import type { Platform } from "@triarch/platform";
import type { KeyPairPaths } from "./certificate-files.ts";
import { isMatchingPair, splitCertificates } from "./certificate-info.ts";
import { ClientGuard, revokedFileBeside } from "./client-guard.ts";
import { trustEveryCa } from "./secure-context.ts";
import { watchFiles, type FileWatcher } from "./watch-files.ts";

export interface TlsFiles extends KeyPairPaths {
  readonly clientCaFile?: string;
}

export function followTlsFiles(
  platform: Platform,
  server: Server,
  { certificateFile, keyFile, clientCaFile }: TlsFiles,
  { clientCa, onError }: { readonly clientCa: string | Buffer; readonly onError: (error: unknown) => void },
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
      onError,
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
