import { runSession } from "./support/session.ts";

await runSession("images-and-eviction");
