import { expect, test } from "vitest";
import { redactedLog, redactedObject } from "../../../../../operator/plugin/report/redact.ts";

test("a log keeps its messages, numbers, IDs and stack frames, and no other text", () => {
  const entry = { msg: "slow", took: "2ms", "local-member-id": "8e9e", index: 7 };
  const lines = [
    JSON.stringify({ ...entry, key: "/hidden", users: ["hidden"] }),
    "Error: /hidden",
    "    at apply (a.js:1)",
    '{"hidden',
  ];
  expect(redactedLog(lines.join("\n")).split("\n")).toEqual([
    JSON.stringify({ ...entry, key: "(redacted)", users: "(redacted)" }),
    "(redacted)",
    "    at apply (a.js:1)",
    "(redacted)",
    "",
  ]);
});

test("redaction removes an object's third-party annotations, environment values, quoted logs and URL credentials", () => {
  const annotations = {
    "kubectl.kubernetes.io/last-applied-configuration": "hidden",
    "kvorum.io/tls-mode": "Required",
  };
  const spec = { env: [{ name: "TOKEN", value: "hidden" }], proxy: "http://me:hidden@proxy:3128" };
  const status = { lastState: { terminated: { message: "hidden" } }, message: "x-0 crashed with exit code 1: hidden" };
  const text = JSON.stringify(
    redactedObject({ metadata: { name: "x", annotations, managedFields: ["hidden"] }, spec, status }),
  );
  expect(text).not.toContain("hidden");
  expect(text).toMatch(/Required.*TOKEN.*@proxy:3128/);
});
