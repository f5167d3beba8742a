import { seededRng, type Rng } from "@triarch/base";
import type { Random } from "@triarch/platform";

/** A sequence of its own, so that what one thread draws does not shift the world's latencies. */
export function seededRandom(parent: Rng): Random {
  const rng = seededRng(parent.int(2 ** 32));
  const bytes = (count: number): Buffer<ArrayBuffer> => Buffer.from(Array.from({ length: count }, () => rng.int(256)));
  return {
    next: () => rng.next(),
    int: (bound) => rng.int(bound),
    bytes,
    uuid: () =>
      bytes(16)
        .toString("hex")
        .replace(/^(.{8})(.{4}).(.{3}).(.{3})/, "$1-$2-4$3-a$4-"),
  };
}
