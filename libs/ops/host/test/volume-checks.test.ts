import t from "tap";
import { resticPackage, volumePackages } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { readKernelSupport, volumeChecks, type VolumeSupport } from "../src/checks/volume-checks.ts";

const kernel = { hasLoopDevices: true, hasXfs: true, hasXfsQuotas: true, hasCgroupV2: true };
const whole: VolumeSupport = {
  missing: [],
  installCommand: "install",
  resticVersion: "restic 0.14.0 compiled",
  kernel,
};
const findings = (change: Partial<VolumeSupport>): string[] =>
  volumeChecks({ ...whole, ...change })
    .filter(({ result }) => result !== "ok")
    .map(({ name, result, detail }) => `${result} ${name}: ${detail}`);

t.test("what volumes lack is a warning with its consequence, and never a failure", async (t) => {
  t.strictSame(findings({}), []);
  t.match(findings({ missing: volumePackages }), [/^warning volume programs: .*restic, xfsprogs.* no points/]);
  t.match(findings({ missing: [resticPackage], kernel: undefined }), [/^warning .*server cannot create or prune/]);
  t.match(findings({ kernel: { ...kernel, hasXfsQuotas: false } }), [/^warning XFS quotas: .* beyond its size/]);
  const none = { hasLoopDevices: false, hasXfs: false, hasXfsQuotas: false, hasCgroupV2: false };
  t.match(findings({ kernel: none }), [/^warning loop devices/, /^warning XFS: /, /^warning cgroup v2/]);
});

t.test("restic's version is compared by its numbers", async (t) => {
  for (const version of ["0.9.6", "0.12.1"])
    t.match(findings({ resticVersion: `restic ${version} compiled` }), [`restic ${version} is older than 0.14`]);
  for (const version of ["0.18.1-dev", "1.0.0"]) t.strictSame(findings({ resticVersion: `restic ${version}` }), []);
  t.equal(findings({ resticVersion: "" }).length, 1);
});

t.test("loop devices count with or without their control device", async (t) => {
  for (const device of ["/dev/loop-control", "/dev/loop0"]) {
    const files = {
      ...systemPlatform.files,
      existsSync: (path: unknown) => path === device,
      readFile: (async () => "\txfs\n") as unknown as typeof systemPlatform.files.readFile,
    };
    t.ok((await readKernelSupport({ ...systemPlatform, files })).hasLoopDevices, device);
  }
});
