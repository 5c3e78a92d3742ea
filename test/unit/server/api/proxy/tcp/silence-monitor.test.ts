import { expect, test } from "vitest";
import { addressOf, type Remote } from "#/server/api/proxy/tcp/remote-picker.ts";
import {
  ANSWER_WAIT_MS,
  PROBE_INTERVAL_MS,
  SilenceMonitor,
  type Answer,
} from "#/server/api/proxy/tcp/silence-monitor.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const TIMEOUT_MS = 2000;
/** The longest time from a machine's death to the verdict. */
const VERDICT_MS = TIMEOUT_MS + PROBE_INTERVAL_MS + ANSWER_WAIT_MS;
/** Times within a round at which a fault can begin. */
const PHASES_MS = [0, 1, ANSWER_WAIT_MS, ANSWER_WAIT_MS + 1, PROBE_INTERVAL_MS - 1];

interface Machine {
  answer: Answer | undefined;
  roundTripMs: number;
  hasLiveConnection: boolean;
  isProbed: boolean;
}

/** Monitors machines that accept connections, and runs a few rounds. */
function monitored(hosts = ["a", "b", "c"], timeoutMs = TIMEOUT_MS) {
  const clock = new ManualClock();
  const findings: string[] = [];
  const machines: Record<string, Machine> = Object.fromEntries(
    hosts.map((host) => [host, { answer: "accepted", roundTripMs: 1, hasLiveConnection: false, isProbed: false }]),
  );
  const remotes = hosts.map((host): Remote => ({ host, port: 1, priority: 0, weight: 0 }));
  const monitor = new SilenceMonitor({
    timeoutMs,
    clock,
    remotes: () => remotes,
    createProbe: ({ host }, onAnswer) => {
      const machine = machines[host]!;
      machine.isProbed = true;
      return {
        get hasLiveConnection() {
          return machine.hasLiveConnection;
        },
        send: () => {
          const { answer, roundTripMs } = machine;
          if (answer) clock.after(roundTripMs, () => onAnswer(answer));
        },
        close: () => (machine.isProbed = false),
      };
    },
    onAnswer: () => {},
    onSilence: ({ host }, silence) => findings.push(`${host} is ${silence}`),
  });
  const set = (changes: Partial<Machine>, ...changed: string[]): void => {
    for (const host of changed) Object.assign(machines[host]!, changes);
  };
  const cut = (lengthMs: number, ...cutHosts: string[]): void => {
    set({ answer: undefined }, ...cutHosts);
    clock.advance(lengthMs);
    set({ answer: "accepted" }, ...cutHosts);
  };
  clock.advance(4 * PROBE_INTERVAL_MS);
  return { clock, findings, machines, remotes, monitor, set, cut };
}

test.each(PHASES_MS)("a machine that vanishes %i ms into a round is dead soon after the timeout, once", (phaseMs) => {
  const { clock, findings, set } = monitored();
  clock.advance(phaseMs);
  set({ answer: undefined }, "a");
  clock.advance(TIMEOUT_MS);
  expect(findings).toEqual([]);
  clock.advance(VERDICT_MS - TIMEOUT_MS);
  expect(findings).toEqual(["a is dead"]);
  clock.advance(60_000);
  expect(findings).toEqual(["a is dead"]);
});

test.each(PHASES_MS.flatMap((phaseMs) => [2000, 2100, 5000].map((timeoutMs) => [timeoutMs, phaseMs] as const)))(
  "cuts just below a timeout of %i ms that begin %i ms into a round kill no machine",
  (timeoutMs, phaseMs) => {
    const { clock, findings, cut } = monitored(undefined, timeoutMs);
    clock.advance(phaseMs);
    for (let count = 0; count < 3; count++) {
      cut(timeoutMs - 1, "a");
      clock.advance(PROBE_INTERVAL_MS + 1);
    }
    expect(findings).toEqual([]);
  },
);

test("a machine that has returned can die again", () => {
  const { clock, findings, cut } = monitored();
  cut(VERDICT_MS, "a");
  clock.advance(PROBE_INTERVAL_MS);
  cut(VERDICT_MS, "a");
  expect(findings).toEqual(["a is dead", "a is dead"]);
});

test("a machine that refuses connections is alive until it vanishes, and shows that the gateway's link works", () => {
  const { clock, findings, set, cut } = monitored();
  set({ answer: "refused" }, "a", "b", "c");
  clock.advance(60_000);
  expect(findings).toEqual([]);
  cut(VERDICT_MS, "a", "b");
  expect(findings).toEqual(["a is dead", "b is dead"]);
});

test("a machine whose answers take longer than a round is alive", () => {
  const { clock, findings, set } = monitored();
  set({ roundTripMs: 1500 }, "a");
  clock.advance(60_000);
  expect(findings).toEqual([]);
});

test("a member with a full accept queue is busy until its idle connections time out", () => {
  const { clock, findings, set } = monitored();
  set({ answer: undefined, hasLiveConnection: true }, "a");
  clock.advance(60_000);
  expect(findings).toEqual(["a is busy"]);
  set({ hasLiveConnection: false }, "a");
  clock.advance(PROBE_INTERVAL_MS);
  expect(findings).toEqual(["a is busy", "a is dead"]);
});

test.each([
  [TIMEOUT_MS - 1, ["a is busy"]],
  [TIMEOUT_MS + PROBE_INTERVAL_MS, ["a is busy", "a is dead"]],
])("a member that answers no probe, and last sent data %i ms ago: %j", (quietMs, expected) => {
  const { clock, findings, set, monitor, remotes } = monitored();
  set({ answer: undefined }, "a");
  for (let second = 0; second < 10; second++) {
    clock.advance(1000);
    monitor.recordData(addressOf(remotes[0]!));
  }
  clock.advance(quietMs);
  expect(findings).toEqual(expected);
});

test("the time in which no machine answers does not count, although they return one after the other", () => {
  const { clock, findings, set, cut } = monitored();
  set({ answer: undefined }, "b", "c");
  cut(60_000, "a");
  cut(TIMEOUT_MS - 1, "b");
  expect(findings).toEqual([]);
  clock.advance(VERDICT_MS - TIMEOUT_MS + 1);
  expect(findings).toEqual(["c is dead"]);
});

test("a sole machine is never dead", () => {
  const { findings, cut } = monitored(["a"]);
  cut(60_000, "a");
  expect(findings).toEqual([]);
});

test("only the listed remotes are probed, and none after the monitor is closed", () => {
  const { clock, machines, remotes, monitor } = monitored();
  const probed = (): boolean[] => Object.values(machines).map(({ isProbed }) => isProbed);
  remotes.splice(0, 1, remotes[1]!);
  clock.advance(PROBE_INTERVAL_MS);
  expect(probed()).toEqual([false, true, true]);
  monitor.close();
  clock.advance(PROBE_INTERVAL_MS);
  expect(probed()).toEqual([false, false, false]);
});
