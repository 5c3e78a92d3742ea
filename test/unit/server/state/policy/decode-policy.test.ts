import { expect, test } from "vitest";
import { decodePolicy } from "#/server/process/config/sources/decode-policy.ts";
import { keyText } from "#/server/state/policy/key-text.ts";

const YAML = `# The shared cluster
limits:
  - prefix: /tenant-ä/
    bytes: 500Mi
    keys: 100k
  - eachUnder: /tenants/
    writeBytesPerSecond: 1.5Mi
  - user: shop
    watches: 0
audit:
  rules:
    - { prefix: /config/, operations: [Write, Denied] }
`;

const POLICY = {
  limits: [
    { kind: "prefix", prefix: "/tenant-\xc3\xa4/", limits: { bytes: 524_288_000, keys: 100_000 } },
    { kind: "eachUnder", prefix: "/tenants/", limits: { writeBytesPerSecond: 1_572_864 } },
    { kind: "user", user: "shop", limits: { watches: 0 } },
  ],
  auditRules: [{ prefix: "/config/", user: undefined, operations: ["Write", "Denied"] }],
};

const JSON_POLICY = {
  limits: [
    { prefix: "/tenant-ä/", bytes: 524_288_000, keys: "100000" },
    { eachUnder: "/tenants/", writeBytesPerSecond: "1.5Mi" },
    { user: "shop", watches: 0 },
  ],
  audit: { rules: [{ prefix: "/config/", operations: ["Write", "Denied"] }] },
};

const decode = (text: string) => decodePolicy(Buffer.from(text));

test.each([
  ["YAML", Buffer.from(YAML)],
  ["CRLF line ends", Buffer.from(YAML.replaceAll("\n", "\r\n"))],
  ["CR line ends", Buffer.from(YAML.replaceAll("\n", "\r"))],
  ["a byte-order mark", Buffer.from(`\uFEFF${YAML}`)],
  ["UTF-16", Buffer.from(`\uFEFF${YAML}`, "utf16le")],
  ["document markers", Buffer.from(`---\n${YAML}---\n`)],
  ["compact JSON", Buffer.from(JSON.stringify(JSON_POLICY))],
  ["JSON that is indented with tabs", Buffer.from(JSON.stringify(JSON_POLICY, undefined, "\t"))],
])("a file with %s gives the same policy", (_, file) => {
  expect(decodePolicy(file)).toEqual({ ok: true, value: POLICY });
});

test.each(["", "# nothing yet\n", "{}", "limits:\naudit:\n"])("the file %j is an empty policy", (text) => {
  expect(decode(text)).toEqual({ ok: true, value: { limits: [], auditRules: [] } });
});

test("entries can share their limits through an anchor", () => {
  const others = Array.from({ length: 200 }, (_, i) => `  - { <<: *small, prefix: /t${String(i)}/ }\n`);
  const decoded = decode(`limits:\n  - &small { prefix: /a/, keys: 5 }\n${others.join("")}`);
  expect(decoded.ok && decoded.value.limits.at(-1)).toEqual({ kind: "prefix", prefix: "/t199/", limits: { keys: 5 } });
});

test.each([
  ["limit: []", "line 1: limit is unknown; the fields are limits, audit"],
  ["- prefix: /a/", "line 1: the policy must be a mapping"],
  ["limits:\n  prefix: /a/", "line 2: limits must be a list, not a mapping"],
  ["limits:\n- prefix: /a/\n  Bytes: 1", "line 3: limits[0].Bytes is unknown; the fields are prefix, eachUnder, user"],
  ["limits:\n- bytes: 1", "line 2: limits[0] must have exactly one of prefix, eachUnder and user"],
  ["limits:\n- {prefix: /a/, user: b}", "line 2: limits[0] must have exactly one of"],
  [
    "limits:\n- prefix: /a/\n  bytes: 500MB",
    'line 3: limits[0].bytes must be a quantity from 0 to 8Pi, such as 1000 or 500Mi, not "500MB"',
  ],
  ["limits:\n- prefix: /a/\n  bytes: 500m", 'line 3: limits[0].bytes is "500m", where "m" means a thousandth'],
  ["limits:\n- prefix: /a/\n  keys: -1", "line 3: limits[0].keys must be a quantity"],
  [
    "limits:\n- prefix: /a/\n  keys:",
    "limits[0].keys must be a quantity from 0 to 8Pi, such as 1000 or 500Mi, not an empty value",
  ],
  ["limits:\n- prefix: /a/\n  requestsPerSecond: 0", "line 3: limits[0].requestsPerSecond must be at least 1"],
  ["limits:\n- prefix: /a/*", 'line 2: limits[0].prefix ends with "*"'],
  ["limits:\n- eachUnder: /a", 'line 2: limits[0].eachUnder must end with "/"'],
  ["limits:\n- user: 007", "line 2: limits[0].user must be a string, not 7: put it in quotes"],
  ["limits:\n- user: a\n  bytes: 1", "line 3: limits[0].bytes cannot apply to a user"],
  [`limits:\n- prefix: ${"ä".repeat(129)}`, "line 2: limits[0].prefix must not be longer than 256 bytes"],
  ["limits:\n- prefix: /a/\n- user: a\n- prefix: /a/", 'line 4: limits[2] repeats the prefix "/a/" of limits[0]'],
  [`limits: [${"{},".repeat(2001)}]`, "line 1: limits has 2001 entries, but the maximum is 2000"],
  ["audit:\n  rules:\n  - prefix: /a/", "line 3: audit.rules[0].operations must list at least one of Read, Write"],
  [
    "audit:\n  rules:\n  - operations: [write]",
    'line 3: audit.rules[0].operations[0] must be one of Read, Write, Admin, Login, Denied, not "write"',
  ],
  [
    "limits:\n- prefix: “/a/”",
    String.raw`line 2: U+201C is a typographic quote: replace it with " or ', or write \u201c`,
  ],
  ["limits:\n- user: ‘a’", "line 2: U+2018 is a typographic quote"],
  ["audit:\n  rules:\n  - { user: „a“, operations: [Read] }", "line 3: U+201E is a typographic quote"],
  ["limits:\n- prefix: /a/\u00A0", "line 2: U+00A0 is a special space"],
  ["limits:\n- prefix: /a/\n\u00A0\u00A0keys: 1", "line 3: U+00A0 is a special space"],
  ["limits:\n- prefix:\u00A0/a/", "line 2: U+00A0 is a special space"],
  ["limits:\n- user: 'a\u200B'", "line 2: U+200B is an invisible character"],
  ["limits:\n- prefix: /team\u2011a/", "line 2: U+2011 is a typographic dash"],
  ["limits:\n- prefix: /a/\n  bytes: 1.000", "line 3: 1.000 is ambiguous: write 1000 or 1"],
  ["limits:\n- { user: a, requestsPerSecond: 2.500 }", "2.500 is ambiguous: write 2500 or 2.5"],
  ["limits:\n- prefix: /cafe\u0301/", "line 2: U+0301 is a separate accent"],
  ["limits: []\nlimits: []", "line 2: Map keys must be unique"],
  ["limits: []\n---\naudit: {}", 'line 2: the policy continues after "---"'],
])("mistake %# is rejected with its line and cause", (text, reason) => {
  expect(decode(text)).toEqual({ ok: false, reason: expect.stringContaining(reason) });
});

test("an escape writes any character exactly, and a comment may hold any", () => {
  const decoded = decode(`# “Tenants”\u00A0–\nlimits:\n- user: "\\u201ca\\u00a0" # ’`);
  expect(decoded.ok && decoded.value.limits).toEqual([{ kind: "user", user: "“a\u00A0", limits: {} }]);
});

test("UTF-16 without a byte-order mark is rejected with that cause", () => {
  const decoded = decodePolicy(Buffer.from("limits: []", "utf16le"));
  expect(decoded).toEqual({ ok: false, reason: expect.stringContaining("UTF-16") });
});

test("a file in a legacy encoding is rejected, because its prefixes would match no key", () => {
  expect(decodePolicy(Buffer.from(YAML, "latin1"))).toEqual({ ok: false, reason: expect.stringContaining("UTF-8") });
});

test.each([
  ['/a "b"/', '/a "b"/'],
  ["/\xc3\xa4/", "/ä/"],
  ["/\xff\n/", String.raw`/\xff\x0a/`],
  [String.raw`/\xff/`, String.raw`/\x5cxff/`],
])("the key %j has the text %j", (key, text) => {
  expect(keyText(key)).toBe(text);
});
