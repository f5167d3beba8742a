// Keeps the node's search domains from hiding outside names. With `ndots:5`, a pod tries `example.com.SEARCH` before
// `example.com`, and musl moves on only after NXDOMAIN. So a query for an address under a search domain gets NXDOMAIN if
// I1: the name has no address of either family, which some zones report as "no data"; or
// I2: the domain fails or is silent, and the part before it is a name that resolves; or
// I3: the answer is the domain's wildcard, the client is searching for the part before it, and that part resolves.
// A name with an address of its own is never hidden, and other record types are not touched.
import type { Answer, Question } from "dns-packet";
import { BoundedMap, type Clock, type Timers } from "@triarch/base";
import { isInDomain } from "./cluster-zone.ts";
import { rcodes, type QueryOrigin, type Resolution } from "./message.ts";

/** musl waits 5 s for each name of its search, and the part before the domain has to be resolved within that time too. */
const silenceMs = 2_000;
/** A client that asked for `NAME.cluster.local` this recently is searching for NAME. The oldest search is evicted. */
const searchMs = 10_000;
const searchesMax = 4096;
const wildcardLabel = "triarch-wildcard-probe";
const noSuchName: Resolution = { rcode: rcodes.nxDomain };

export interface SearchDomainsOptions {
  readonly resolve: (question: Question, origin: QueryOrigin) => Promise<Resolution>;
  /** The node's, in lower case. */
  readonly domains: () => readonly string[];
  readonly clusterDomain: string;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly timers: Timers;
}

/** As the resolver reads a resolv.conf file: the last `search` or `domain` line wins. */
export function parseSearchDomains(text: string): string[] {
  const [, line = ""] = [...text.matchAll(/^[ \t]*(?:search|domain)[ \t]+([^#;\n]*)/gm)].at(-1) ?? [];
  return line
    .split(/\s+/)
    .map((domain) => domain.toLowerCase().replace(/\.$/, ""))
    .filter((domain) => domain !== "");
}

export class SearchDomains {
  readonly #options: SearchDomainsOptions;
  /** When each `CLIENT NAME` was last searched for. */
  readonly #searches = new BoundedMap<string, number>(searchesMax);

  constructor(options: SearchDomainsOptions) {
    this.#options = options;
  }

  async resolve(question: Question, origin: QueryOrigin): Promise<Resolution> {
    const { resolve, domains, clusterDomain } = this.#options;
    const own = resolve(question, origin);
    if (question.type !== "A" && question.type !== "AAAA") return own;
    const name = question.name.toLowerCase();
    const before = (domain: string): string => name.slice(0, -domain.length - 1);
    if (isInDomain(name, clusterDomain)) {
      if (domains().length > 0) this.#noteSearch(`${origin.client} ${before(clusterDomain)}`);
      return own;
    }
    const [domain] = domains()
      .filter((candidate) => name.endsWith(`.${candidate}`))
      .sort((a, b) => b.length - a.length);
    if (domain === undefined) return own;
    const lookUp = (wanted: string, first?: Promise<Resolution>) => this.#lookUp(wanted, question.type, origin, first);
    const searched = before(domain);
    // The node itself tries a name with a dot before its search domains.
    const resolvesAlone = async (): Promise<boolean> => searched.includes(".") && hasAddress(await lookUp(searched));
    const lookup = lookUp(name, own);
    const isOvertaken =
      (await this.#isSilent(lookup)) && (await Promise.race([lookup.then(() => false), resolvesAlone()]));
    if (isOvertaken) return noSuchName; // I2
    const found = await lookup;
    if (hasAddress(found)) {
      if (!searched.includes(".") || !this.#isSearching(`${origin.client} ${searched}`)) return own;
      const hidesOutsideName = lookUp(`${wildcardLabel}.${domain}`).then(
        (wildcard) => targetsOf(found).some((target) => targetsOf(wildcard).includes(target)) && resolvesAlone(),
      );
      return !(await this.#isSilent(hidesOutsideName)) && (await hidesOutsideName) ? noSuchName : own; // I3
    }
    if (found.rcode === rcodes.noError || found.rcode === rcodes.nxDomain) {
      return (await own).rcode === rcodes.nxDomain ? own : noSuchName; // I1
    }
    return (await resolvesAlone()) ? noSuchName : own; // I2
  }

  /** The response for `type`, or the one for the other family if the first has no data. */
  async #lookUp(
    name: string,
    type: Question["type"],
    origin: QueryOrigin,
    first?: Promise<Resolution>,
  ): Promise<Resolution> {
    const { resolve } = this.#options;
    const resolution = await (first ?? resolve({ name, type }, origin));
    if (resolution.rcode !== rcodes.noError || hasAddress(resolution)) return resolution;
    return resolve({ name, type: type === "A" ? "AAAA" : "A" }, origin);
  }

  async #isSilent(lookup: Promise<unknown>): Promise<boolean> {
    const silent = Promise.withResolvers<boolean>();
    const timer = this.#options.timers.after(silenceMs, () => silent.resolve(true));
    return Promise.race([lookup.then(() => false), silent.promise]).finally(() => timer.cancel());
  }

  #noteSearch(key: string): void {
    this.#searches.setNewest(key, this.#options.clock.monotonicMs());
  }

  #isSearching(key: string): boolean {
    return this.#options.clock.monotonicMs() - (this.#searches.get(key) ?? -Infinity) <= searchMs;
  }
}

function hasAddress({ answers = [] }: Resolution): boolean {
  return answers.some(({ type }) => type === "A" || type === "AAAA");
}

function targetsOf({ answers = [] }: Resolution): string[] {
  return answers.flatMap((record: Answer) =>
    record.type === "A" || record.type === "AAAA" || record.type === "CNAME" ? [record.data] : [],
  );
}
