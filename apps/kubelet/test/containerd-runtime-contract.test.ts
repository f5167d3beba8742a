import { runSession } from "./support/session.ts";

await runSession("runtime-contract", "cri");
