import t from "tap";
import { simulate, type Plant } from "./simulation/simulate.ts";
import { storeOwner } from "../src/host/plan-membership.ts";
import { compareIncarnations } from "../src/model/incarnation.ts";

const seeds = Array.from({ length: 500 }, (_, i) => i + 1);

function firstViolation(plant: Plant, wanted = /./): string | undefined {
  for (const seed of seeds) {
    const { violation } = simulate(seed, plant) ?? {};
    if (violation !== undefined && wanted.test(violation)) return violation;
  }
  return undefined;
}

t.setTimeout(230_000);

t.test("no accident breaks a promise, and the cluster converges", async (t) => {
  t.equal(
    firstViolation((_, observed) => observed),
    undefined,
    "replay with: npm run simulate:hosts -- 1 SEED",
  );
});

t.test("it finds a server that does not notice that its store is missing", async (t) => {
  const plant: Plant = ({ membership }, observed) => {
    if (membership.kind !== "member" || membership.store !== "started" || observed.store.tag !== undefined)
      return observed;
    const tag = { owner: storeOwner(membership), phase: "started" } as const;
    return { ...observed, store: { ...observed.store, tag, hasLog: true } };
  };
  t.match(firstViolation(plant), /started an empty store in place of one that it had/);
});

t.test("it finds servers that resume the old cluster after a restore", async (t) => {
  const plant: Plant = ({ incarnation }, observed) => {
    const peers = observed.peers?.filter((peer) => compareIncarnations(peer.incarnation, incarnation) <= 0);
    return { ...observed, peers, notices: [] };
  };
  // In some seeds this fault only prevents convergence.
  t.ok(firstViolation(plant, /serves a superseded store/));
});

t.test("it finds a copied directory that starts beside its original", async (t) => {
  const plant: Plant = ({ name }, observed) => ({
    ...observed,
    peers: observed.peers?.filter((peer) => peer.name !== name),
  });
  t.match(firstViolation(plant), /a copy of h\d started its member/);
});
