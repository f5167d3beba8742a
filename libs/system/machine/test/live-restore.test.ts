import { chmodSync, existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import t, { type Test } from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { keepLiveRestore, removeLiveRestore, type EngineSettings } from "../src/live-restore.ts";

function hostWith(t: Test, content: string | undefined, facts: Partial<EngineSettings> = {}) {
  const folder = t.testdir(content === undefined ? {} : { "daemon.json": content });
  const configFile = `${folder}/daemon.json`;
  const text = () => (existsSync(configFile) ? readFileSync(configFile, "utf8") : undefined);
  const config = () => JSON.parse(text() ?? "{}") as { "live-restore"?: boolean };
  const state = { isOn: false, isInSwarm: false, commandLine: ["dockerd"], ...facts };
  const engine = {
    configFile,
    settings: async () => state,
    reload: async () => void (state.isOn = config()["live-restore"] ?? state.isOn),
  };
  const keep = () => keepLiveRestore(platform, folder, engine);
  return { configFile, state, text, config, keep, remove: () => removeLiveRestore(platform, folder, engine) };
}

for (const content of [undefined, "", '{"debug":true}'])
  t.test(`it is turned on and off again, with ${JSON.stringify(content)}`, async (t) => {
    const host = hostWith(t, content);
    t.same([await host.keep(), await host.keep(), host.state.isOn], [undefined, undefined, true]);
    await host.remove();
    t.same([host.text(), host.state.isOn], [content, false]);
  });

t.test("what the operator writes later stays, with the file's mode", async (t) => {
  const host = hostWith(t, undefined);
  await host.keep();
  writeFileSync(host.configFile, '{"debug": true}');
  chmodSync(host.configFile, 0o600);
  await host.keep();
  t.same(host.config(), { debug: true, "live-restore": true });
  writeFileSync(host.configFile, JSON.stringify({ ...host.config(), mtu: 1400 }));
  await host.remove();
  t.same([host.config(), statSync(host.configFile).mode & 0o777], [{ debug: true, mtu: 1400 }, 0o600]);
});

const untouched: readonly (readonly [string | undefined, Partial<EngineSettings>, RegExp | undefined])[] = [
  ['{"live-restore": true}', { isOn: true }, undefined],
  [undefined, { isOn: true, commandLine: ["dockerd", "--live-restore"] }, undefined],
  ['{"live-restore": false}', {}, /to false/],
  ["{,}", {}, /not a JSON object/],
  [undefined, { isInSwarm: true }, /swarm/],
  [undefined, { commandLine: ["dockerd", "--live-restore=false"] }, /remove that flag/],
  [undefined, { commandLine: ["dockerd", "--config-file=/a"] }, /in that file/],
];
for (const [content, facts, reason] of untouched)
  t.test(`the file is left alone: ${content} ${JSON.stringify(facts)}`, async (t) => {
    const host = hostWith(t, content, facts);
    t.match(String(await host.keep()), reason ?? /^undefined$/);
    t.equal(host.text(), content);
    await host.remove();
    t.same([host.text(), host.state.isOn], [content, facts.isOn === true]);
  });
