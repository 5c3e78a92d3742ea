import { expect, test } from "vitest";
import { damageMessage } from "#/operator/plan/cluster/status/damage-condition.ts";
import { DamageError, printableKey } from "#/server/lib/ports/damage-error.ts";
import { redactedLog, redactedMetrics, redactedObject } from "#/operator/plugin/report/redact.ts";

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

test("a log keeps no piece of an audit line, wherever the line is split or cut", () => {
  const keys = ["hidden    at hidden", "FATAL ERROR: hidden", '{"msg":"hidden"}'].map((key) => ({
    action: "put",
    key,
  }));
  const line = JSON.stringify({ kind: "audit", error: "hidden", revision: 7, keys });
  const other = '{"level":"info","msg":"other"}';
  expect(redactedLog(`${line}\n${other}\n`)).toBe(`${other}\n`);
  for (let at = 0; at < line.length; at++) {
    const [head, tail] = [line.slice(0, at), line.slice(at)];
    for (const log of [tail, head, `${head}${other}\n${tail}`, `${other}\n${head}\n${tail}`])
      expect(redactedLog(log)).not.toContain("hidden");
  }
});

test.each([
  { msg: "apply request took too long", request: 'put:<key:"/hidden">' },
  { msg: "rejected the policy file; the previous policy stays in force", error: "line 2: Unresolved alias: hidden" },
  { msg: "cannot use --policy-file /p: line 2: hidden", error: "cannot use --policy-file /p: line 2: hidden" },
  { msg: "reconcile failed", error: 'spec.limits[1].prefix: Invalid value: "/hidden"' },
])("the log line $msg loses its keys and prefixes", (entry) => {
  const redacted = redactedLog(JSON.stringify({ level: "warn", ...entry }));
  expect(redacted).toContain(entry.msg.slice(0, 16));
  expect(redacted).not.toContain("hidden");
});

test("the metrics lose the tenants, and the reason for a rejected policy", () => {
  const lines = [
    'kvorum_tenant_keys{prefix="/hidden/"} 3',
    'kvorum_policy_error{error="a \\"hidden\\"} b"} 1',
    "up 1",
    "",
  ];
  expect(redactedMetrics(lines.join("\n"))).toBe("kvorum_policy_error 1\nup 1\n");
});

test("redaction removes an object's third-party annotations, environment values, quoted logs and URL credentials", () => {
  const annotations = {
    "kubectl.kubernetes.io/last-applied-configuration": "hidden",
    "kvorum.io/partner-settings": "hidden",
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

const finding = { file: "/d/000005.ldb", reason: "wrong checksum", key: printableKey('/a "b\\ hidden'), revision: 7 };
const damageError = new DamageError("read", finding);

test("an object and its events name the damaged file, but not the key", () => {
  const damage = { findings: [finding] };
  const status = { members: [{ damage }], conditions: [{ message: damageMessage("x-0", damage) }] };
  const text = JSON.stringify(redactedObject({ metadata: {}, status }));
  expect(text).not.toContain("hidden");
  expect(text).toContain("/d/000005.ldb (wrong checksum, key (redacted), revision 7)");
});

test.each([
  ["a member's error", damageError.message],
  ["an error that is cut off", damageError.message.replace(/hidden.*/, "hidden…")],
  ["an error in JSON", JSON.stringify({ error: damageError.message })],
  ["a refusal of a tenant", 'quota exceeded for prefix "/a"hidden/": it uses 3 of 3 keys'],
  ["the last output of a rehearsal's member", "the member ended with SIGABRT: hidden"],
  ["a signed URL", "cannot read https://a.blob.example/b?sv=1&sig=hidden now"],
  ["a password with an at sign", "http://me:a@hidden@proxy:3128"],
])("%s is redacted in objects and in logs", (_, message) => {
  const log = JSON.stringify({ level: "warn", msg: message, error: message, stack: message, reason: [message] });
  const terminated = { message: JSON.stringify({ ok: false, error: { code: "Damaged", message } }) };
  expect(JSON.stringify(redactedObject({ metadata: {}, message, terminated })) + redactedLog(log)).not.toContain(
    "hidden",
  );
});

test("a logged error loses the input that it quotes, and keeps its stack frames", () => {
  const stack = `SyntaxError: Unexpected token, "{"hidden":\nhidden}" is not valid JSON\n    at parse (a.js:1)`;
  const redacted = redactedLog(JSON.stringify({ level: "error", stack, error: { key: "hidden", code: "Damaged" } }));
  expect(redacted).not.toContain("hidden");
  expect(redacted).toMatch(/at parse.*Damaged/);
});
