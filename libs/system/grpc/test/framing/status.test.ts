import t from "tap";
import { grpcCodes, statusOf, statusTrailers } from "@triarch/grpc";

t.test("a status survives the trailers, as a valid HTTP/2 field value", async (t) => {
  for (const message of ["", "no leader", "100 %", "%41", "Zürich\n\t✓ 🙂", " ", "  padded  "]) {
    const trailers = statusTrailers(grpcCodes.unavailable, message);
    t.match(trailers["grpc-message"], /^(?! )[ -~]*(?<! )$/);
    t.strictSame(statusOf(trailers), { code: 14, message });
  }
});

t.test("a missing or malformed status is not a success", async (t) => {
  t.equal(statusOf({ ":status": 200 }), undefined);
  t.strictSame(statusOf({ "grpc-status": "0" }), { code: 0, message: undefined });
  for (const code of ["", "ok", "-1", "0x0"]) t.equal(statusOf({ "grpc-status": code })?.code, grpcCodes.unknown, code);
  t.strictSame(statusOf({ "grpc-status": "5", "grpc-message": "%zz" }), { code: 5, message: "%zz" });
});
