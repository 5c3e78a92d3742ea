import { MAX_AUDIT_RULES, MAX_LIMIT_ENTRIES, QUOTA_NAMES, RATE_NAMES } from "#/server/state/policy/policy.ts";
import type { BareApiServer } from "#/test/support/kubernetes/bare-api-server.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { row, type InvalidRow } from "./invalid.ts";
import { cluster, restore, type Manifest } from "./manifests.ts";

const limit = (entry: object): Manifest => cluster({ limits: [{ prefix: "/ok/" }, entry] });
const rule = (entry: object): Manifest => cluster({ audit: { rules: [entry] } });
const entries = (count: number, fields: object = {}): readonly object[] =>
  Array.from({ length: count }, (_, index) => ({ prefix: `/${String(index)}/`.padEnd(256, "x"), ...fields }));

const withFlag = (name: string): object => ({ server: { extraArgs: [{ name, value: "/tmp/f" }] } });

const SCOPE_ERROR = "set exactly one of prefix, eachUnder and user";
const UNIT_ERROR = "spec.limits[1].bytes in body should match";

/** The mistakes in `spec.limits` and `spec.audit` that the API server must reject. */
export const INVALID_POLICIES: readonly InvalidRow[] = [
  row("a limit without a scope", limit({ keys: 1 }), SCOPE_ERROR),
  row("a limit with two scopes", limit({ prefix: "", user: "u" }), SCOPE_ERROR),
  row("a quota on a user", limit({ user: "u", bytes: "1Mi" }), "bytes and keys cannot apply to a user"),
  row("a limit on the leases of a prefix", limit({ prefix: "/a", leases: 1 }), "leases cannot apply to a prefix"),
  row("an empty user", limit({ user: "" }), "spec.limits[1].user"),
  row("eachUnder without a slash", limit({ eachUnder: "/t/*" }), "eachUnder must end with a slash"),
  row("a pattern as a prefix", limit({ prefix: "/t/*" }), "a prefix is not a pattern"),
  row("a long prefix", limit({ prefix: "x".repeat(257) }), "spec.limits[1].prefix: Too long"),
  row("a quota in MB", limit({ prefix: "/a", bytes: "500MB" }), UNIT_ERROR),
  row("a quota in thousandths", limit({ prefix: "/a", bytes: "500m" }), UNIT_ERROR),
  row("a quota that is a word", limit({ prefix: "/a", keys: "many" }), "spec.limits[1].keys in body should match"),
  row("a negative quota", limit({ prefix: "/a", keys: -1 }), "greater than or equal to 0"),
  row("a rate of 0", limit({ user: "u", requestsPerSecond: 0 }), "greater than or equal to 1"),
  row("too many limits", cluster({ limits: entries(MAX_LIMIT_ENTRIES + 1) }), "must have at most 2000 items"),
  row("an audit rule without operations", rule({ prefix: "/a" }), "operations: Required value"),
  row("an audit rule with no operation", rule({ operations: [] }), "should have at least 1 items"),
  row("an unknown operation", rule({ operations: ["Delete"] }), 'Unsupported value: "Delete"'),
  row("a pattern in an audit rule", rule({ prefix: "*", operations: ["Read"] }), "a prefix is not a pattern"),
];

/** Checks that the largest policy fits the API server's cost budgets, in a cluster and in a restore. */
export function checkLargestPolicy(server: BareApiServer, verdicts: Verdicts): void {
  const policy = {
    limits: entries(
      MAX_LIMIT_ENTRIES,
      Object.fromEntries([...QUOTA_NAMES, ...RATE_NAMES].map((name) => [name, "1.5Mi"])),
    ),
    audit: {
      rules: entries(MAX_AUDIT_RULES, { user: "u", operations: ["Read", "Write", "Admin", "Login", "Denied"] }),
    },
  };
  for (const manifest of [cluster(policy, "largest"), restore({ template: policy }, "largest")]) {
    const patch = ["patch", manifest.kind, "largest", "--type=merge", "-p"];
    const results = [
      server.kubectl(["create", "--validate=strict", "-f", "-"], JSON.stringify(manifest)),
      server.kubectl([...patch, '{"metadata":{"labels":{"a":"b"}}}']),
      server.kubectl([...patch, '{"status":{"observedGeneration":1}}', "--subresource=status"]),
      server.kubectl(["delete", manifest.kind, "largest"]),
    ];
    const failure = results.find(({ isDone }) => !isDone)?.text.slice(0, 500);
    verdicts.check(failure === undefined, `an ${manifest.kind} with the largest policy is written ${failure ?? ""}`);
  }
}

/** Checks that `extraArgs` cannot gain the flags of the policy. */
export function checkPolicyFlags(server: BareApiServer, verdicts: Verdicts): void {
  const create = (manifest: Manifest) => server.kubectl(["create", "-f", "-"], JSON.stringify(manifest));
  create(cluster({}, "flags"));
  for (const name of ["policy-file", "audit-log-file"]) {
    const results = [
      create(cluster(withFlag(name), "new-flags")),
      server.kubectl(["patch", "etcd", "flags", "--type=merge", "-p", JSON.stringify({ spec: withFlag(name) })]),
    ];
    verdicts.check(
      results.every(({ isDone, text }) => !isDone && text.includes("use spec.limits and spec.audit")),
      `extraArgs refuses ${name} in a new and in a stored cluster`,
    );
  }
}
