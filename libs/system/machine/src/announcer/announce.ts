import type { Platform } from "@triarch/platform";
import { announcementOf } from "./announcement.ts";
import { AnnounceError } from "./errors.ts";

export interface AnnouncedAddress {
  /** IPv4 or IPv6. */
  readonly address: string;
  /** The Ethernet interface that now has the address. */
  readonly device: string;
  /** The interface's own, as `02:00:00:00:00:01`. */
  readonly mac: string;
}

/**
 * Tells the subnet that an address has moved to this machine. The packet can be lost, so callers repeat it. The call is
 * synchronous, so that the caller cannot lose the address between its check and the packet.
 *
 * @throws AnnounceError "unsupported" | "sendFailed"
 */
export function announceAddress(platform: Platform, { address, device, mac }: AnnouncedAddress): void {
  const frame = announcementOf(address, mac);
  try {
    platform.packets.send(device, frame);
  } catch (cause) {
    const { code: systemError = "EIO" } = cause as NodeJS.ErrnoException;
    if (systemError === "ENOSYS") throw new AnnounceError({ code: "unsupported" }, { cause });
    throw new AnnounceError({ code: "sendFailed", device, systemError }, { cause });
  }
}
