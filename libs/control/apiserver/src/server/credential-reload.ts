// Reloads a server's certificates and keys when their files change.
//
// A credential is a plain object of PEM strings. Its users read the fields for each new connection or token, so a reload
// validates the new contents and then assigns all fields at once. Invalid files leave the previous contents in use.
import { decodeText } from "@triarch/base";
import { certificateExpiryMs, type FileWatcher, isMatchingPair, watchFiles } from "@triarch/pki";
import type { Platform, PlatformTimer } from "@triarch/platform";
import { Gauge, type Logger, type Registry } from "@triarch/telemetry";

/** The files behind one TLS credential. */
export interface TlsFiles {
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string | undefined;
}

/** The files to follow, by configuration section. */
export interface CredentialFiles {
  readonly api?: TlsFiles | undefined;
  readonly kubeletClient?: TlsFiles | undefined;
  readonly frontProxy?: TlsFiles | undefined;
  readonly peer?: TlsFiles | undefined;
  readonly etcd?: TlsFiles | undefined;
  /** The signing key, then the verification keys. */
  readonly serviceAccounts?: readonly string[] | undefined;
}

type TlsSection = Exclude<keyof CredentialFiles, "serviceAccounts">;

const warningIntervalMs = 3_600_000;
const warnBeforeExpiryMs = 30 * 86_400_000;

/** Follows the credentials of one thread. With a registry, it also exports their expiry and warns of it. */
export class CredentialReloader {
  readonly #platform: Platform;
  readonly #files: CredentialFiles;
  readonly #logger: Logger;
  readonly #watchers: FileWatcher[] = [];
  readonly #expiries = new Map<string, number>();
  readonly #gauge: Gauge | undefined;
  readonly #timer: PlatformTimer;

  constructor(platform: Platform, files: CredentialFiles | undefined, logger: Logger, registry?: Registry) {
    this.#platform = platform;
    this.#timer = platform.timers.every(warningIntervalMs, () => this.#warnOfExpiry()).unref();
    this.#files = files ?? {};
    this.#logger = logger;
    this.#gauge =
      registry &&
      new Gauge({
        name: "triarch_certificate_expiration_timestamp_seconds",
        help: "Unix time at which a certificate in use expires",
        labelNames: ["name"],
        registers: [registry],
      });
  }

  /** Returns a copy of `initial` that stays current. `fields` names its certificate, key and CA, in that order. */
  tls<K extends string, T extends Readonly<Record<K, string | undefined>>>(
    section: TlsSection,
    initial: T | undefined,
    fields: readonly [K, K, K],
  ): T | undefined {
    if (initial === undefined) return undefined;
    const live = { ...initial };
    const [certField, keyField, caField] = fields;
    this.#recordExpiry(section, live[certField], live[caField]);
    const files = this.#files[section];
    const paths = [files?.certFile, files?.keyFile, files?.caFile].filter((path) => path !== undefined);
    this.watch(paths, ([cert = "", key = "", ca]) => {
      if (cert === live[certField] && key === live[keyField] && ca === live[caField]) return;
      validateTls(this.#platform, { cert, key, ca });
      Object.assign(live, { [certField]: cert, [keyField]: key, [caField]: ca });
      this.#recordExpiry(section, cert, ca);
      this.#logger.info({ certificate: section }, "reloaded certificate");
    });
    return live;
  }

  /** Calls `apply` with the files' contents when they change. It rejects them by throwing. */
  watch(files: readonly string[], apply: (contents: readonly string[]) => void): void {
    if (files.length === 0) return;
    this.#watchers.push(
      watchFiles(
        files,
        {
          onChange: (contents) => apply(contents.map((content) => decodeText(content))),
          onError: (error) =>
            this.#logger.error({ files, error }, "cannot reload credentials; keeping the previous ones"),
        },
        { platform: this.#platform },
      ),
    );
  }

  close(): void {
    this.#timer.cancel();
    for (const watcher of this.#watchers) watcher.close();
  }

  #recordExpiry(section: TlsSection, cert: string | undefined, ca: string | undefined): void {
    for (const [name, pem] of [
      [section, cert],
      [`${section}-ca`, ca],
    ] as const) {
      if (pem === undefined || this.#gauge === undefined) continue;
      const expiryMs = certificateExpiryMs(pem);
      this.#expiries.set(name, expiryMs);
      this.#gauge.set({ name }, expiryMs / 1000);
    }
  }

  #warnOfExpiry(): void {
    for (const [certificate, expiryMs] of this.#expiries) {
      if (expiryMs - this.#platform.clock.nowMs() > warnBeforeExpiryMs) continue;
      this.#logger.warn(
        { certificate, expires: new Date(expiryMs).toISOString() },
        "certificate has less than 30 days left",
      );
    }
  }
}

function validateTls(
  platform: Platform,
  tls: { readonly cert: string; readonly key: string; readonly ca: string | undefined },
): void {
  if (!isMatchingPair({ certificatePem: tls.cert, keyPem: tls.key }))
    throw new Error("the certificate and the key are malformed or do not match");
  // TLS would accept an empty CA file and then trust the system's CAs.
  if (tls.ca !== undefined) certificateExpiryMs(tls.ca);
  platform.network.createSecureContext(tls);
}
