// The folder `wireguard/` of a host's data directory. Its kube-proxy writes both files, and its supervisor reads the request.
import { join } from "node:path";
import { parseHostPlace, parseWireGuardKey, type HostPlace, type WireGuardKey } from "@triarch/apimachinery";
import type { RoutingMode } from "@triarch/cni";
import { ensurePrivateDirectory, readOptionalFile, writePrivateFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";

/** `state.json`. It exists from the switch to WireGuard until no host needs the tunnel any more. */
export interface TunnelState {
  readonly formatVersion: 1;
  readonly privateKey: string;
  /** It replaces the other when the Host object shows it, because that is when the peers replace theirs. */
  readonly nextPrivateKey?: string | undefined;
  /** The digest of the host's certificate at the time when the newest key was made. */
  readonly certificateDigest: string;
  /** Absent while all traffic is encrypted. */
  readonly plain?: PlainRouting | undefined;
  /** The hosts that the tunnel last carried. After a reboot, nothing is sent to them in plain text. */
  readonly peers?: readonly HostPlace[] | undefined;
}

/** The other routing, during a switch. */
export interface PlainRouting {
  readonly mode: RoutingMode;
  /** The hosts that still, or again, use it. Absent until the first list of the nodes: all do. */
  readonly addresses?: readonly string[] | undefined;
}

export class TunnelFiles {
  readonly stateFile: string;
  readonly #platform: Platform;
  readonly #folder: string;
  readonly #requestFile: string;

  constructor(platform: Platform, folder: string) {
    this.#platform = platform;
    this.#folder = folder;
    this.stateFile = join(folder, "state.json");
    this.#requestFile = join(folder, "request.json");
  }

  /** @returns "damaged" for a file that has no key in a known format */
  async readState(): Promise<TunnelState | "damaged" | undefined> {
    const content = await readOptionalFile(this.stateFile, { platform: this.#platform });
    if (content === undefined) return undefined;
    const state = Object(parseJson(content)) as Partial<TunnelState>;
    const keys = [state.privateKey, state.nextPrivateKey ?? state.privateKey];
    const isValid = state.formatVersion === 1 && keys.every((key) => /^[A-Za-z0-9+/]{43}=$/.test(key ?? ""));
    if (!isValid) return "damaged";
    if (state.peers === undefined) return state as TunnelState;
    return { ...(state as TunnelState), peers: [state.peers].flat().flatMap((peer) => parseHostPlace(peer) ?? []) };
  }

  writeState(state: TunnelState): Promise<void> {
    return this.#write(this.stateFile, state);
  }

  /** What the Host object should show, and does not. */
  async readRequest(): Promise<WireGuardKey | undefined> {
    const content = await readOptionalFile(this.#requestFile, { platform: this.#platform });
    return content === undefined ? undefined : parseWireGuardKey(parseJson(content));
  }

  writeRequest(request: WireGuardKey | undefined): Promise<void> {
    if (request !== undefined) return this.#write(this.#requestFile, request);
    return this.#platform.files.rm(this.#requestFile, { force: true });
  }

  remove(): Promise<void> {
    return this.#platform.files.rm(this.#folder, { recursive: true, force: true });
  }

  async #write(file: string, value: object): Promise<void> {
    await ensurePrivateDirectory(this.#folder, { platform: this.#platform });
    await writePrivateFile(file, `${JSON.stringify(value)}\n`, { platform: this.#platform });
  }
}

function parseJson(content: string): unknown {
  try {
    return JSON.parse(content);
  } catch {
    return undefined;
  }
}
