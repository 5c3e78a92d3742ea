import { expect, test, vi } from "vitest";
import { nonNegativeInteger } from "../../bench/shared/numbers.ts";
import { Rounds } from "../../bench/shared/rounds.ts";

/** Runs one round. A measurement such as "etcd 2" is a server with its attempt. */
async function runRound(maxRepeats: number, disturbed: readonly string[]) {
  const rounds = new Rounds(maxRepeats, vi.fn());
  const measured: string[] = [];
  let attempt = 0;
  await rounds.run("Round 1, one member", async function* () {
    attempt++;
    for (const server of ["etcd", "Kvorum"]) {
      const name = `${server} ${String(attempt)}`;
      measured.push(name);
      const disturbance = { stealPercent: 0, otherCpuPercent: disturbed.includes(name) ? 50 : 1, stallMs: 0 };
      yield { round: 1, server, step: "load", figures: { attempt }, disturbance };
    }
  });
  return { measured, kept: rounds.samples.map(({ figures }) => figures["attempt"]), report: rounds.report()[1] };
}

test("an undisturbed round runs once, and the report says so", async () => {
  expect(await runRound(2, [])).toMatchObject({
    kept: [1, 1],
    report: "No round was disturbed, so none was repeated.",
  });
});

test("a disturbance of one server repeats all servers, and the report gives the reason", async () => {
  expect(await runRound(2, ["Kvorum 1"])).toMatchObject({
    kept: [2, 2],
    report:
      "- Round 1, one member, was repeated (1 of at most 2): other programs' CPU 50.0%, above 20% (load, Kvorum).",
  });
});

test("a round is repeated if the machine's speed has changed between the servers", async () => {
  const rounds = new Rounds(2, vi.fn());
  const probes = [200, 400, 400, 410];
  await rounds.run("Round 1", async function* () {
    for (const server of ["etcd", "Kvorum"]) {
      const disturbance = { stealPercent: 0, otherCpuPercent: 0, stallMs: 0, probeMicros: probes.shift() };
      yield { round: 1, server, step: "load", figures: {}, disturbance };
    }
  });
  expect(rounds.samples.map(({ disturbance }) => disturbance.probeMicros)).toEqual([400, 410]);
  expect(rounds.report()[1]).toContain("machine 100.0% slower");
});

test("a disturbed attempt stops early, but the last one is completed, kept and marked", async () => {
  const { measured, kept, report } = await runRound(2, ["etcd 1", "etcd 2", "etcd 3"]);
  expect(measured).toEqual(["etcd 1", "etcd 2", "etcd 3", "Kvorum 3"]);
  expect(kept).toEqual([3, 3]);
  expect(report).toMatch(/1 of at most 2.*\n.*2 of at most 2.*\n.*kept although disturbed/);
});

test("with a maximum of 0, a disturbed round is only marked", async () => {
  const { kept, report } = await runRound(nonNegativeInteger("0"), ["etcd 1"]);
  expect(kept).toEqual([1, 1]);
  expect(report).toContain("kept although disturbed");
});

test.each(["", "-1", "1.5", "many"])("%j is not a maximum of repeats", (text) => {
  expect(() => nonNegativeInteger(text)).toThrow("0 or a positive integer");
});

test("a benchmark that does not observe the machine claims nothing about it", async () => {
  const rounds = new Rounds(2);
  await rounds.run("Round 1", async function* () {
    yield { round: 1, server: "etcd", step: "load", figures: {} };
  });
  expect(rounds.report()).toEqual([]);
});
