import { expect, test } from "vitest";
import { LIMIT_PATTERN } from "#/operator/types/cluster-spec/policy-schema.ts";
import { isPolicyFile, renderPolicyFile } from "#/operator/types/cluster/policy-file.ts";
import { decodePolicy } from "#/server/process/config/sources/decode-policy.ts";
import { parsePolicy } from "#/server/state/policy/parse-policy.ts";

test.each(["", "/a/", '": #{}[]&\\/', "\0\n\r\t\x7F\x85\u2028\uFEFF\uFFFD", "/é/😀/"])(
  "a member reads the name %j from the file as the spec has it",
  (name) => {
    const spec = {
      limits: [
        { prefix: name, bytes: "1.5Mi", keys: 5_000_000_000 },
        { user: `u${name}`, watches: 0 },
      ],
      audit: { rules: [{ prefix: name, operations: ["Write"] }] },
    } as const;
    const { text } = renderPolicyFile(spec);
    expect(decodePolicy(Buffer.from(text))).toEqual({ ok: true, value: parsePolicy(spec) });
    expect(isPolicyFile(text)).toBe(true);
  },
);

test.each([
  [[{ user: "a\n" }, { user: "a\n" }], String.raw`spec.limits[1] repeats the user "a\u000a" of limits[0]`],
  [[{ prefix: "é".repeat(200) }], "spec.limits[0].prefix must not be longer than 256 bytes"],
  [[{ user: "a", requestsPerSecond: "0.5" }], "spec.limits[0].requestsPerSecond must be at least 1"],
  [[{ prefix: "a", bytes: "9Pi" }], "spec.limits[0].bytes must be a quantity from 0 to 8Pi"],
  [Array.from({ length: 2000 }, (_, index) => ({ prefix: `${index}${"é".repeat(100)}` })), "a ConfigMap holds 1 MiB"],
])("a mistake that the API server accepts is reported: case %#", (limits, message) => {
  expect(renderPolicyFile({ limits })).toEqual({ error: expect.stringContaining(message) });
});

test.each(["", "null", "limits: []", '{"limits":[{}]}', '{"other":1}'])("%j is not a policy file", (text) => {
  expect(isPolicyFile(text)).toBe(false);
});

test.each(["0", "1.5", "2k", "2M", "2G", "2T", "2P", "2Ki", "0.5Mi", "2Gi", "2Ti", "2Pi"])(
  "the CRD and the server both accept the quantity %s",
  (bytes) => {
    expect(bytes).toMatch(new RegExp(LIMIT_PATTERN));
    expect(renderPolicyFile({ limits: [{ prefix: "", bytes }] })).toHaveProperty("text");
  },
);

test("a stored quantity with three decimals stays valid, for the operator and for its members", () => {
  const { text } = renderPolicyFile({ limits: [{ user: "a", requestsPerSecond: "2.500" }] });
  expect(decodePolicy(Buffer.from(text)).ok).toBe(true);
});
