import t from "tap";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";

const entry = JSON.stringify(import.meta.resolve("@triarch/machine"));
const run = (flags: readonly string[], script: string): Promise<string> =>
  runCommand(process.execPath, [...flags, "--input-type=module", "--eval", script], { platform });

t.test("importing the package does not load node:ffi", async (t) => {
  const script = `
    const isLoaded = () => process.moduleLoadList.includes("NativeModule ffi");
    await import(${entry});
    const afterPackage = isLoaded();
    await import("node:ffi");
    process.stdout.write(JSON.stringify({ afterPackage, afterFfi: isLoaded() }));`;
  t.strictSame(JSON.parse(await run([], script)), { afterPackage: false, afterFfi: true });
});

t.test("without node:ffi, each announcement fails with a code and a remedy", async (t) => {
  const script = `
    import { announceAddress } from ${entry};
    import { systemPlatform } from ${JSON.stringify(import.meta.resolve("@triarch/platform"))};
    const errors = [];
    for (const address of ["192.0.2.100", "2001:db8::100"]) {
      try {
        announceAddress(systemPlatform, { address, device: "lo", mac: "02:00:00:00:00:01" });
      } catch ({ name, failure, message }) {
        errors.push({ name, failure, message });
      }
    }
    process.stdout.write(JSON.stringify(errors));`;
  const expected = { name: "AnnounceError", failure: { code: "unsupported" }, message: /node:ffi.*; run the Node/ };
  t.match(JSON.parse(await run(["--no-experimental-ffi"], script)), [expected, expected]);
});
