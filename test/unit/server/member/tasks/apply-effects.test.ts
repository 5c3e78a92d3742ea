import { expect, test } from "vitest";
import { AlarmType } from "#/server/lib/proto/gen/rpc_pb.js";
import { ApplyEffects } from "#/server/member/tasks/apply-effects.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

/** Member 1. `calls` lists what it asks of its components. */
function setUp() {
  const [clock, calls] = [new ManualClock(), []];
  const recorder = (...names) =>
    Object.fromEntries(names.map((name) => [name, (...values) => calls.push([name, ...values])]));
  const effects = new ApplyEffects({
    selfId: 1n,
    clock,
    logger: silentLogger,
    replica: { machine: { indexMemory: recorder("setCausedNoSpaceAlarm") } },
    log: recorder("addMember", "updateMember", "removeMember"),
    compactor: recorder("start"),
    logins: recorder("add", "clear", "revokeUser"),
    spaceAlarm: recorder("onExceeded"),
    ...recorder("onClusterVersion", "onSelfRemoved"),
  });
  return { clock, calls, effects };
}

const member = { id: 2n };
const cleared = (memberID, alarm) => ({ kind: "alarm-cleared", alarm: { memberID, alarm } });
const version = (previous, next) => ({ kind: "cluster-version-changed", previous, version: next });

test.each([
  ["a new member becomes a peer", { kind: "member-added", member }, [["addMember", member]]],
  ["a peer gets its new URLs", { kind: "member-updated", member }, [["updateMember", member]]],
  ["another member's removal stops nothing", { kind: "member-removed", id: 2n }, [["removeMember", 2n]]],
  ["a compaction starts", { kind: "compaction-scheduled" }, [["start"]]],
  ["a full store is checked", { kind: "quota-exceeded", costBytes: 9, isSizeCurrent: true }, [["onExceeded", 9, true]]],
  ["its own NOSPACE alarm loses its cause", cleared(1n, AlarmType.NOSPACE), [["setCausedNoSpaceAlarm", false]]],
  ["another member's alarm changes nothing", cleared(2n, AlarmType.NOSPACE), []],
  ["its CORRUPT alarm changes nothing", cleared(1n, AlarmType.CORRUPT), []],
  ["a lower version is a downgrade", version("3.7.0", "3.6.0"), [["onClusterVersion", true]]],
  ["a higher version is none", version("3.6.0", "3.7.0"), [["onClusterVersion", false]]],
  ["the first version is none", version(undefined, "3.6.0"), [["onClusterVersion", false]]],
  ["enabling authentication ends no login", { kind: "auth-enabled" }, []],
  ["disabling it ends all", { kind: "auth-disabled" }, [["clear"]]],
  ["a login makes its token valid", { kind: "logged-in", username: "u", token: "t" }, [["add", "u", "t"]]],
  ["a user loses its tokens", { kind: "tokens-invalidated", username: "u" }, [["revokeUser", "u"]]],
])("an applied entry has exactly its own effects: %s", (_, event, expected) => {
  const { clock, calls, effects } = setUp();
  effects.onApplyEvents([event]);
  clock.advance(60_000);
  expect(calls).toEqual(expected);
});

test("a member stops one second after it has applied its own removal", () => {
  const { clock, calls, effects } = setUp();
  effects.onApplyEvents([{ kind: "member-removed", id: 1n }]);
  clock.advance(999);
  expect(calls.splice(0)).toEqual([["removeMember", 1n]]);
  clock.advance(1);
  expect(calls).toEqual([["onSelfRemoved"]]);
});
