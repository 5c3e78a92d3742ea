import { describe, expect, test } from "vitest";
import { BUCKET, etcdBackupStore } from "#/test/support/operator/operator-objects.ts";
import { condition, QUOTA_BYTES, run, SERVING, useTwoContexts } from "./two-contexts.ts";

const { west } = useTwoContexts();
const quorumLostAt = "2026-01-01T00:00:00Z";
const CUT_OFF = [
  condition("RecoveryPossible", "True", "SurvivorFound"),
  condition("StandbyInSync", "False", "PartnerUnreachable"),
];
const FAILOVER = "failover west -y --timeout 1ms";

function loseQuorum(role, conditions = CUT_OFF, spec = {}) {
  const members = [{ name: "west-0", phase: "Running", healthy: false, survivor: { rank: 1, message: "has 9" } }];
  west.create(role, { clusterID: "c1", quorumLostAt, members, conditions }, spec);
}

function promote(conditions, dbSizeBytes) {
  west.startPod();
  const members = [{ name: "west-0", phase: "Running", healthy: true, dbSizeBytes }];
  west.report({ clusterID: "c2", quorumLostAt: null, partner: { role: "Primary" }, members, conditions });
}

const replace = () => {
  west.objects.patch("clusters", "west", { spec: { recovery: { member: "west-1" } } });
  promote(SERVING, 10);
};

test.each([
  ["Standby", ""],
  ["Standby", " --store s"],
  ["Switching", ""],
])("recover refuses the role %s%s, and names failover", async (role, flags) => {
  loseQuorum(role);
  west.objects.create("stores", etcdBackupStore(BUCKET));
  const { code, stderr } = await run(`recover west -y --no-wait${flags}`);
  expect([code, west.writes]).toEqual([1, []]);
  expect(stderr).toContain('run "kubectl kvorum failover west -n ns --partner-context OLD_CONTEXT"');
});

test("switchover names the users that the standby has no Secret for", async () => {
  const missing = condition("UsersMissing", "True", "UsersMissing", "west has no EtcdUser for app");
  west.create("Standby", { conditions: [condition("SwitchoverPossible", "True", "InSync"), missing] });
  const { code, stderr } = await run("switchover west --no-wait");
  expect([code, stderr]).toEqual([0, expect.stringContaining("warning: west has no EtcdUser for app")]);
});

describe("the request of a failover", () => {
  test("needs no spec.partner in a site that is still a standby", async () => {
    loseQuorum("Standby", CUT_OFF, { partner: undefined });
    const { code, stdout, stderr } = await run("failover west -y --no-wait");
    expect(code).toBe(0);
    expect(stdout + stderr).toContain("This cannot fence");
    expect(stdout + stderr).not.toContain("fence it with");
    expect(west.cluster.spec.recovery.member).toBe("west-0");
  });

  test.each(["Standby", "Switching"])("names no store for the role %s, although an earlier one did", async (role) => {
    loseQuorum(role, CUT_OFF, { recovery: { member: "west-1", quorumLostAt, storeRef: { name: "s" }, attempt: 1 } });
    expect((await run("failover west -y --no-wait")).code).toBe(0);
    expect(west.cluster.spec.recovery).toEqual({ member: "west-0", quorumLostAt, attempt: 2 });
  });

  test("gives up the pods of --instead-of", async () => {
    loseQuorum("Standby");
    await run("failover west -y --no-wait --instead-of west-1,west-2");
    expect(west.cluster.spec.recovery).toMatchObject({ member: "west-0", insteadOf: "west-1,west-2" });
  });

  test("names the store of --store", async () => {
    loseQuorum("Standby");
    west.objects.create("stores", etcdBackupStore(BUCKET));
    await run("failover west -y --no-wait --store s");
    expect(west.cluster.spec.recovery.storeRef).toEqual({ name: "s" });
  });

  test("follows a question that shows FailoverPossible", async () => {
    loseQuorum("Standby", [
      ...CUT_OFF,
      condition("FailoverPossible", "False", "FailoverImpeded", "west-0 is over its quota"),
    ]);
    expect((await run("failover west")).stderr).toMatch(/FailoverPossible is False: west-0 is over[^]*Continue\?/);
  });

  test("has a field manager that Flux leaves alone", async () => {
    loseQuorum("Standby");
    await run("failover west -y --no-wait");
    expect(west.writes.map(({ query }) => query.get("fieldManager"))).toEqual([expect.stringMatching(/^(?!kubectl)/)]);
  });
});

describe("the exit code of failover", () => {
  const noSpace = ["Ready", "Available"].map((type) => condition(type, "False", "NoSpace"));
  const blocked = [condition("Ready", "False", "PartnerIsPrimary")];
  const seeding = {
    cause: "Restore",
    source: "Snapshot",
    phase: "Stop",
    request: { id: "u", startedAt: quorumLostAt },
  };
  test.each([
    ["the standby is promoted", 0, "west is recovered", () => promote(SERVING, QUOTA_BYTES - 1)],
    ["the link returns", 1, "still the standby", () => west.report({ quorumLostAt: null, conditions: SERVING })],
    ["another outage begins", 1, "was canceled", () => west.report({ quorumLostAt: "2026-01-02T00:00:00Z" })],
    ["the partner appears as a primary", 1, "error: PartnerIsPrimary", () => west.report({ conditions: blocked })],
    ["a restore overtakes it", 1, "in-place restore", () => west.report({ clusterID: null, seeding })],
    ["another request rebuilds the cluster", 1, "replaced by another", replace],
    ["the new primary has an alarm", 1, "refuses writes", () => promote(noSpace, 10)],
    ["the next write would raise that alarm", 1, "refuses writes", () => promote(SERVING, QUOTA_BYTES + 1)],
  ])("if %s is %i", async (_title, code, text, outcome) => {
    loseQuorum("Standby");
    west.after("patch", outcome);
    const result = await run(FAILOVER);
    expect([result.code, result.stdout + result.stderr]).toEqual([code, expect.stringContaining(text)]);
    expect(result.stdout.includes("recovered")).toBe(code === 0);
  });
});

describe("a primary without a quorum", () => {
  const lost = condition("Available", "False", "QuorumLost");

  test("is neither advised nor allowed to recover while its partner is a primary", async () => {
    loseQuorum("Primary", [lost, condition("RecoveryPossible", "False", "PartnerIsPrimary")]);
    const { stdout } = await run("status west");
    expect(stdout).toMatch(/^Critical +PartnerIsPrimary: .* Follow docs\/runbooks\/two-sites.md#partnerisprimary/m);
    expect(stdout).not.toMatch(/kvorum recover|quorum-lost/);
    expect([(await run("recover west -y")).code, west.writes]).toEqual([1, []]);
  });

  test("hears from recover of the phase, and not of the errors that are normal in it", async () => {
    loseQuorum("Primary", [lost, ...CUT_OFF]);
    west.objects.create("stores", etcdBackupStore(BUCKET));
    const conditions = [condition("Ready", "False", "Bootstrapping", "west-0 does not respond")];
    west.after("patch", () => west.report({ seeding: { phase: "Permit" }, conditions }));
    const { stderr } = await run("recover west -y --timeout 1500ms");
    expect(stderr.match(/(?<=^\[\d+s\] ).*/gm)).toEqual(["starting the first member"]);
  });

  test.each(["status west", "recover west"])("hears from %s that it cannot see its partner", async (command) => {
    loseQuorum("Primary", [lost, ...CUT_OFF]);
    west.objects.create("stores", etcdBackupStore(BUCKET));
    const { stdout, stderr } = await run(command);
    expect(stdout + stderr).toContain("west cannot see whether east serves as a primary");
  });
});

test("status lists a failover that would not work", async () => {
  west.create("Standby", {
    clusterID: "c1",
    conditions: [...SERVING, condition("FailoverPossible", "False", "FailoverImpeded", "too big")],
  });
  expect((await run("status west")).stdout).toContain("FailoverImpeded: a failover would not work: too big");
});

test.each([
  ["the roles were swapped back", { partner: { switchovers: 2 } }, "later switchover"],
  ["the site has failed over instead", { clusterID: "c2", partner: { role: "Primary" } }, "failover"],
])("switchover fails if %s", async (_title, status, text) => {
  west.create("Standby", { clusterID: "c1", conditions: [...SERVING, condition("SwitchoverPossible", "True", "")] });
  west.after("patch", () => west.report(status));
  const stderr = expect.stringContaining(text);
  expect(await run("switchover west --timeout 1ms")).toMatchObject({ code: 1, stderr });
});
