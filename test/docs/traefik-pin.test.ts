// The release check of the built-in ingress's image.
import { readFileSync } from "node:fs";
import t from "tap";
import { traefikImage } from "../../libs/control/apiserver/src/manifests/traefik.ts";
import { pinProblem } from "../../tools/package/pin-problem.ts";

t.test("a pin is current until a patch release or a second minor version follows", async (t) => {
  const released = ["v3.6.30", "v3.7.10", "v3.7.9", "v3.7.1", "v3.8.0", "v3.9.0-rc.1"];
  t.equal(pinProblem("v3.7.10", released), undefined);
  t.equal(pinProblem("v3.7.1", released), "v3.7.1 is out of date: pin v3.7.10");
  t.equal(pinProblem("v3.6.30", released), "v3.6.30 is out of date: pin v3.8.0");
  t.match(pinProblem("v3.7.10", []), "is not a release");
});

t.test("the guide names the pinned image", async (t) => {
  t.match(readFileSync(new URL("../../docs/guides/ingress.md", import.meta.url), "utf8"), `\`${traefikImage}\``);
});
