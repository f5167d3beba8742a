import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { Program, script } from "../src/index.ts";
import { resticErrorText } from "../src/restic/restic.ts";

t.test("restic's errors reach the operator as text", async (t) => {
  const lines = [
    "a plain line",
    '{"message_type":"error","error":{"message":"open /data/a: input/output error"},"item":"/data/a"}',
    '{"message_type":"exit_error","code":1,"message":"Fatal: no space left on device"}',
  ];
  const options = { signal: new AbortController().signal, purpose: "save", errorTextOf: resticErrorText };
  using restic = new Program(platform, script('printf "%s\\n" "$@" >&2; exit 1', ...lines), options);
  const message = "cannot save: a plain line; open /data/a: input/output error; Fatal: no space left on device";
  await t.rejects(restic.finish(), { message });
});
