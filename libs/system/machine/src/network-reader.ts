// The one reader of iproute2 and nft. It requests JSON, because their text changes between versions. Fields have the
// names that the programs print.
import type { Platform } from "@triarch/platform";
import { outputOf, tryCommand, type CommandResult } from "./command.ts";

/** Exit code 127 means that the program is not installed. */
export type RunProgram = (program: string, args: readonly string[]) => Promise<CommandResult>;

export interface IpLink {
  readonly ifname: string;
  readonly mtu: number;
  readonly ifalias?: string;
  readonly master?: string;
  readonly group?: string;
  readonly flags?: readonly string[];
  readonly link_type?: string;
  /** Identifies the namespace of a veth's other end. */
  readonly link_netnsid?: number;
  readonly address?: string;
  readonly addr_info?: readonly { readonly local: string; readonly prefixlen: number; readonly metric?: number }[];
  readonly linkinfo?: {
    readonly info_data?: { readonly port?: number; readonly id?: number; readonly local?: string };
  };
}

/** Protocols and tables are numbers in strings. A field that the selector names is absent, and so is the main table. */
export interface IpRoute {
  readonly dst: string;
  readonly dev?: string;
  readonly gateway?: string;
  readonly metric?: number;
  readonly protocol?: string;
  readonly table?: string;
}

/** Each further selector of a rule is a further field. */
export interface IpRule {
  readonly priority: number;
  readonly src?: string;
  readonly dst?: string;
  readonly dstlen?: number;
  readonly table?: string;
}

export interface NftChain {
  readonly family: string;
  readonly table: string;
  readonly name: string;
  readonly hook?: string;
  readonly policy?: string;
}

/** The parts of libnftables-json(5) that triarch reads. */
export type NftExpression =
  | string
  | number
  | {
      readonly set?: readonly NftElement[];
      readonly concat?: readonly NftExpression[];
      readonly range?: readonly (string | number)[];
      readonly prefix?: { readonly addr: string; readonly len: number };
      readonly elem?: { readonly val: NftExpression };
      readonly payload?: { readonly protocol?: string; readonly field?: string };
      readonly meta?: { readonly key: string };
    };

/** Of a set, or of a verdict map. */
export type NftElement = NftExpression | [key: NftExpression, verdict: NftStatement];

/** Its only key is its kind, such as `accept` or `counter`. */
export interface NftStatement {
  readonly match?: { readonly op: string; readonly left: NftExpression; readonly right: NftExpression };
  readonly vmap?: { readonly key: NftExpression; readonly data: NftExpression };
  readonly jump?: { readonly target: string };
  readonly goto?: { readonly target: string };
}

export interface NftTable {
  readonly rules: readonly { readonly chain: string; readonly expr: readonly NftStatement[] }[];
  /** Maps too. */
  readonly sets: readonly { readonly name: string; readonly elem?: readonly NftElement[] }[];
}

interface NftObject {
  readonly chain?: NftChain;
  readonly rule?: NftTable["rules"][number];
  readonly set?: NftTable["sets"][number];
  readonly map?: NftTable["sets"][number];
}

const familyFlags = { IPv4: "-4", IPv6: "-6" } as const;
type Family = keyof typeof familyFlags;

/** Reads the current network namespace. */
export function networkReader(platform: Platform): NetworkReader {
  return new NetworkReader((program, args) => tryCommand(program, args, { platform }));
}

/** Each method throws CommandError if its program is missing, fails or prints nothing, and SyntaxError if that is no JSON. */
export class NetworkReader {
  readonly #run: RunProgram;

  constructor(run: RunProgram) {
    this.#run = run;
  }

  /** The rows of `ip -json ARGS`. */
  ip<Row>(...args: readonly string[]): Promise<readonly Row[]> {
    return this.#read<Row[]>("ip", ["-json", ...args]);
  }

  async links(...selector: readonly string[]): Promise<readonly IpLink[]> {
    const rows = await this.ip<IpLink>("link", "show", ...selector);
    // Some versions print an empty object for each link that the selector excludes.
    return rows.filter((row) => "ifname" in row);
  }

  /** With `linkinfo`. */
  async linkDetails(name: string): Promise<IpLink | undefined> {
    return (await this.ip<IpLink>("-details", "link", "show", "dev", name))[0];
  }

  /** Every link, with `addr_info`. */
  addresses(): Promise<readonly IpLink[]> {
    return this.ip("address", "show");
  }

  routes(family: Family, ...selector: readonly string[]): Promise<readonly IpRoute[]> {
    return this.ip("-N", familyFlags[family], "route", "show", ...selector);
  }

  /** The kernel's decision, after all routing rules. It sends no packet, and throws if there is no route. */
  async routeTo(address: string, ...selector: readonly string[]): Promise<IpRoute | undefined> {
    return (await this.ip<IpRoute>("-N", "route", "get", address, ...selector))[0];
  }

  /** In the order in which the kernel tries them. */
  routingRules(family: Family): Promise<readonly IpRule[]> {
    return this.ip("-N", familyFlags[family], "rule", "show");
  }

  neighbours(
    device: string,
    state: "permanent" | "reachable",
    ...selector: readonly string[]
  ): Promise<readonly { dst: string; lladdr: string }[]> {
    return this.ip("neigh", "show", "dev", device, "nud", state, ...selector);
  }

  /** The remote ends of a tunnel. */
  async forwardingEntries(device: string): Promise<readonly { mac: string; dst: string }[]> {
    const rows = await this.#read<{ mac: string; dst?: string }[]>("bridge", ["-json", "fdb", "show", "dev", device]);
    return rows.flatMap(({ mac, dst }) => (dst === undefined ? [] : [{ mac, dst }]));
  }

  async nftChains(): Promise<readonly NftChain[]> {
    return (await this.#listNft("chains")).flatMap(({ chain }) => chain ?? []);
  }

  /** One table at a time, because the rules of a large cluster's Services exceed the limit of a command's output. */
  async nftTable({ family, table }: Pick<NftChain, "family" | "table">): Promise<NftTable> {
    // nft parses its arguments as a script, and has no quoting for names.
    if (!/^[\w./-]+$/.test(table)) throw new SyntaxError(`nft cannot list a table named ${JSON.stringify(table)}`);
    const objects = await this.#listNft("table", family, table);
    return {
      rules: objects.flatMap(({ rule }) => rule ?? []),
      sets: objects.flatMap(({ set, map }) => set ?? map ?? []),
    };
  }

  async #listNft(...args: readonly string[]): Promise<readonly NftObject[]> {
    return (await this.#read<{ nftables: NftObject[] }>("nft", ["--json", "list", ...args])).nftables;
  }

  async #read<Output>(program: string, args: readonly string[]): Promise<Output> {
    return JSON.parse(outputOf([program, ...args].join(" "), await this.#run(program, args))) as Output;
  }
}
