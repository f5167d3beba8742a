// OpenSSL takes up to a millisecond to parse a certificate or a key, and every program of a world parses the same few.
// The parsed objects are immutable, so they can be shared.
import { createPrivateKey, X509Certificate } from "node:crypto";

/** Beyond it, a cache starts again. */
const entriesMax = 4_096;

export const cachingX509Certificate = cachingByPem(X509Certificate);
export const cachingCreatePrivateKey = cachingByPem(createPrivateKey);

function cachingByPem<Parse extends object>(parse: Parse): Parse {
  const parsed = new Map<string, object>();
  const cached = ([pem]: readonly unknown[], create: () => object): object => {
    if (typeof pem !== "string") return create();
    if (parsed.size === entriesMax) parsed.clear();
    const value = parsed.get(pem) ?? create();
    parsed.set(pem, value);
    return value;
  };
  return new Proxy(parse, {
    apply: (target, self, args) => cached(args, () => Reflect.apply(target as () => object, self, args) as object),
    construct: (target, args) => cached(args, () => Reflect.construct(target as new () => object, args) as object),
  });
}
