// Gives a function or class that requires `{ platform }` the signature with which it was released (ADR 22).
// The options must be its last parameter, and no parameter may have a default, because `length` says where they are.
import { systemPlatform, type Platform } from "../platform.ts";

/** The last parameter of a released function, whose other parameters keep their places. */
export interface OnPlatform<Used extends keyof Platform = keyof Platform> {
  /** Default: `systemPlatform`. */
  readonly platform?: Pick<Platform, Used>;
  /** Every value has it, so `items.map(released)`, which passes an index here, still compiles. */
  valueOf(): unknown;
}

type OptionsOf<Args> = Args extends [...unknown[], infer Options] ? Options : never;
type UsedBy<Args> = OptionsOf<Args> extends { readonly platform: infer Used } ? keyof Used & keyof Platform : never;
/** The required parameters, then `Optional`, then the optional platform. */
type Released<Args, Optional extends unknown[] = []> = Args extends [...infer Leading, unknown]
  ? [...Leading, ...Optional, onPlatform?: OnPlatform<UsedBy<Args>>]
  : never;
type Positional<Args, Name extends keyof OptionsOf<Args>> = Released<Args, [option?: OptionsOf<Args>[Name]]>;
interface Class<Args extends unknown[], Instance> {
  new (...args: Args): Instance;
  readonly prototype: Instance;
}

/** `f(a, { platform })` becomes `f(a, { platform }?)`. */
export function withDefaultPlatform<Args extends unknown[], Result>(
  strict: (...args: Args) => Result,
): (...args: Released<Args>) => Result {
  return adapted(strict);
}

/** `f(a, { name, platform })` becomes `f(a, name?, { platform }?)`. */
export function withPositionalOption<Args extends unknown[], Result, Name extends keyof OptionsOf<Args>>(
  strict: (...args: Args) => Result,
  name: Name,
): (...args: Positional<Args, Name>) => Result {
  return adapted(strict, (value) => ({ [name]: value }));
}

/** `f(a, { ...options, platform })` becomes `f(a, options?, { platform }?)`. */
export function withSeparateOptions<Args extends unknown[], Result>(
  strict: (...args: Args) => Result,
): (...args: Released<Args, [options?: Omit<OptionsOf<Args>, "platform"> | undefined]>) => Result {
  return adapted(strict, (options) => options as object | undefined);
}

/** `withDefaultPlatform` for a constructor. */
export function classWithDefaultPlatform<Args extends unknown[], Instance>(
  strict: new (...args: Args) => Instance,
): Class<Released<Args>, Instance> {
  return adapted(strict);
}

/** `withPositionalOption` for a constructor. */
export function classWithPositionalOption<Args extends unknown[], Instance, Name extends keyof OptionsOf<Args>>(
  strict: new (...args: Args) => Instance,
  name: Name,
): Class<Positional<Args, Name>, Instance> {
  return adapted(strict, (value) => ({ [name]: value }));
}

/** The same class with other static methods. The original keeps its own. */
export function withStatics<Base extends object, Statics extends object>(base: Base, statics: Statics): Base & Statics {
  return new Proxy(base, {
    get: (_, key, receiver): unknown => Reflect.get(Object.hasOwn(statics, key) ? statics : base, key, receiver),
  }) as Base & Statics;
}

/**
 * Unlike a subclass, a proxy has the same prototype, so `instanceof` also holds for instances that the product creates.
 * @param toOptions converts the one optional argument before the platform, if the released signature has one
 */
function adapted<Adapter>(
  strict: CallableFunction | NewableFunction,
  toOptions?: (argument: unknown) => object | undefined,
): Adapter {
  const requiredCount = strict.length - 1;
  const platformIndex = toOptions === undefined ? requiredCount : requiredCount + 1;
  const strictArguments = (args: readonly unknown[]): unknown[] => {
    const { platform = systemPlatform } = (args[platformIndex] ?? {}) as OnPlatform;
    const required = Array.from({ length: requiredCount }, (_, index) => args[index]);
    return [...required, { ...toOptions?.(args[requiredCount]), platform }];
  };
  return new Proxy(strict, {
    apply: (_, receiver, args): unknown => Reflect.apply(strict, receiver, strictArguments(args)),
    construct: (_, args, subclass) => Reflect.construct(strict, strictArguments(args), subclass) as object,
  }) as Adapter;
}
