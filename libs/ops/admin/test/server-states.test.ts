import t from "tap";
import { serverStates } from "../src/forecast/server-states.ts";

const names = ["s1", "s2", "s3"];
const hosts = [
  { name: "s1", state: "Ready", memberRole: "leader" },
  { name: "s2", state: "Starting", memberRole: "voter" },
  { name: "s3", state: "Ready", memberRole: "learner" },
] as const;

t.test("a server that responds is up, although its Host is not Ready yet", async (t) => {
  const members = [
    { name: "s1", role: "leader" },
    { name: "s2", role: "follower" },
    { name: "s3", role: "unreachable" },
  ] as const;
  t.match(serverStates(names, members, hosts), [
    { isUp: true, isVoter: true },
    { isUp: true, isVoter: true },
    { isUp: false, isVoter: false },
  ]);
});

t.test("where no server can be reached directly, only a Host that is Ready counts", async (t) => {
  for (const members of [[], names.map((name) => ({ name, role: "unreachable" as const }))])
    t.strictSame(
      serverStates(names, members, hosts).map(({ isUp }) => isUp),
      [true, false, true],
    );
});
