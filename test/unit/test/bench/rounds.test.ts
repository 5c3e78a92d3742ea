import { expect, test, vi } from "vitest";
import { nonNegativeInteger } from "#/test/bench/shared/numbers.ts";
import { Rounds } from "#/test/bench/shared/rounds.ts";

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

test("a repeat replaces only the steps in which the machine's speed changed, and ends after the last of them", async () => {
  const rounds = new Rounds(2, vi.fn());
  const measured = [];
  let attempt = 0;
  await rounds.run("Round 1", async function* () {
    attempt++;
    for (const step of ["fill", "get", "list"]) {
      for (const server of ["etcd", "Kvorum"]) {
        measured.push(`${step} ${server} ${String(attempt)}`);
        const probeMicros = ["get Kvorum 1", "fill etcd 2"].includes(measured.at(-1)) ? 400 : 200;
        const disturbance = { stealPercent: 0, otherCpuPercent: 0, stallMs: 0, probeMicros };
        yield { round: 1, server, step, figures: { attempt }, disturbance };
      }
    }
  });
  expect(rounds.samples.map(({ figures }) => figures.attempt)).toEqual([1, 1, 2, 2, 1, 1]);
  expect(measured.at(-1)).toBe("get Kvorum 2");
  expect(rounds.report()[1]).toContain("machine 100.0% slower, above 25% (get, Kvorum)");
});

test("the last permitted attempt is kept and marked", async () => {
  const { measured, kept, report } = await runRound(2, ["etcd 1", "etcd 2", "etcd 3"]);
  expect(measured).toEqual(["etcd 1", "Kvorum 1", "etcd 2", "Kvorum 2", "etcd 3", "Kvorum 3"]);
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
