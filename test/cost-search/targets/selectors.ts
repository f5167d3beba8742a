// Label and field selectors in lists and collection deletes, over many small objects and a few with many labels.
import { configMap, configMaps, list, map, post } from "../../hostile/work/requests.ts";
import type { SearchTarget } from "../target.ts";

export const selectors: SearchTarget = {
  name: "selectors",
  grammar: {
    input: ["GET labelSelector=«labels»", "GET fieldSelector=«fields»", "DELETE labelSelector=«labels»,absent"],
    labels: ["«term»", "⟦«term»¦,⟧", "«labels»,«labels»"],
    term: [
      "«key»",
      "!«key»",
      "«key»=«value»",
      "«key»!=«value»",
      "«key»+in+(«values»)",
      "«key»+notin+(«values»)",
      "«key»>0",
    ],
    key: ["app", "n", "k§", "z§", "example.com/z§"],
    value: ["web", "v§", "", "⟦a¦⟧"],
    values: ["«value»", "⟦«value»¦,⟧", "«values»,«values»"],
    fields: ["«field»=«value»", "«field»!=«value»", "⟦«field»!=«value»¦,⟧", "«fields»,«fields»"],
    field: ["metadata.name", "metadata.namespace"],
  },
  lengthMax: 60_000,
  prepare: () => [
    ...list(1_000, (i) => post(configMaps, configMap(`small-${i}`, {}, { labels: { app: "web", n: `${i + 1}` } }))),
    ...list(20, (i) => post(configMaps, configMap(`wide-${i}`, {}, { labels: map(2_000, "v") }))),
  ],
  requests: (text) => {
    const [verb, query = ""] = text.split(" ");
    const path = `${configMaps}?${query.replaceAll(">", "%3E")}`;
    return [{ method: verb === "GET" ? "GET" : "DELETE", path }];
  },
};
