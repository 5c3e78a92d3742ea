import * as fc from "fast-check";
import { expect, test } from "vitest";
import { archiveState } from "#/operator/backup/archive/archive-state.ts";
import { OpenSegment } from "#/operator/backup/archive/open-segment.ts";
import { resolveTarget } from "#/operator/backup/archive/resolve-target.ts";
import { encodeSegment, MAX_MARK_DISTANCE_MS } from "#/operator/backup/archive/segment-format.ts";
import { searchSize } from "#/test/support/harness/test-seed.ts";

const START_MS = 1_800_000_000_000;

const seconds = fc.integer({ min: 1, max: 12 });
const scenarios = fc.record({
  period: fc.constantFrom(1, 2, 3, 10, 120),
  steps: fc.array(
    fc.oneof(
      {
        weight: 4,
        arbitrary: fc.record({ kind: fc.constantFrom("Run", "Run", "Down", "Kill"), seconds, writes: fc.nat(2) }),
      },
      { weight: 1, arbitrary: fc.record({ kind: fc.constant("BackUp") }) },
    ),
    { minLength: 4, maxLength: 14 },
  ),
  lost: fc.array(fc.nat(1000), { maxLength: 4 }),
});

/**
 * Simulates a cluster and its archiver in virtual time. The archiver stores every change of the cluster in files called
 * segments. Every second it adds a time mark, which records the cluster's revision at that time. Writes happen between
 * two marks.
 *
 * An untimed span is a period between two distant marks in which the revision changed, so its times cannot be resolved
 * to revisions. The capitalized methods are the steps of a scenario.
 */
class ArchiveSimulation {
  nowMs = START_MS;
  revision = 1;
  /** The time of each revision's write. */
  writtenMs = new Map([[1, 0]]);
  stored = [];
  untimed = [];
  bases = [];
  open = new OpenSegment(1);

  constructor(period) {
    this.period = period;
  }

  /** Simulates a period in which the archiver is running. */
  Run({ seconds: count, writes }) {
    for (let second = 0; second < count; second++) {
      this.#advanceOneSecond(writes);
      while (this.open.last < this.revision)
        this.open.add([{ isDeletion: true, key: Buffer.from("k"), modRevision: this.open.last + 1 }], true);
      const span = this.open.addMark([this.nowMs, this.revision]);
      if (span) this.untimed.push(span);
      if ((this.nowMs / 1000) % this.period === 0) this.seal();
    }
  }

  /** Simulates a period in which the archiver cannot reach the cluster. */
  Down({ seconds: count, writes }) {
    for (let second = 0; second < count; second++) this.#advanceOneSecond(writes);
  }

  /**
   * Simulates a crash. The archiver loses its open segment, and its successor continues from the last stored segment.
   */
  Kill(step) {
    const end = this.stored.at(-1);
    this.open = new OpenSegment(end?.last ?? this.revision, end?.marks.slice(end.first > end.last ? 0 : -1));
    this.Down(step);
  }

  BackUp() {
    const time = new Date(this.nowMs).toISOString();
    this.bases.push({ revision: this.revision, startedAt: time, completedAt: time, key: `base ${this.bases.length}` });
  }

  seal() {
    this.stored.push(this.open.seal());
  }

  revisionAt(timeMs) {
    return [...this.writtenMs].findLast(([, ms]) => ms <= timeMs)[0];
  }

  #advanceOneSecond(writes) {
    for (let count = 1; count <= writes; count++) this.writtenMs.set(++this.revision, this.nowMs + 300 * count);
    this.nowMs += 1000;
  }
}

async function buildStore({ stored, untimed, bases }, lost) {
  const files = new Map();
  const segments = [];
  for (const [index, { first, last, rows, marks }] of stored.entries()) {
    const [key, bytes] = [`/c/${index}`, await encodeSegment({ clusterID: "c", first, last, marks }, rows)];
    files.set(key, bytes);
    segments.push({ first, last, timeMs: marks.at(-1)?.[0] ?? 0, key, size: bytes.length });
  }
  const keys = [...segments, ...bases].map(({ key }) => key);
  const unreadable = new Map(lost.map((number) => [keys[number % keys.length], { message: "lost" }]));
  const read = async (key) => (unreadable.has(key) ? expect.unreachable(`${key} was read`) : files.get(key));
  return { from: { store: { read } }, catalog: { timeline: {}, segments, untimed, bases, unreadable, skipped: [] } };
}

/** Checks whether the archive's status lists a time as recoverable. */
function isRecoverable({ recoverableFrom, time, untimed = [] }, ms) {
  const isInWindow = Date.parse(recoverableFrom) <= ms && ms <= Date.parse(time);
  return isInWindow && !untimed.some(({ from, to }) => Date.parse(from) < ms && ms < Date.parse(to));
}

function parseSuggestedTargets({ message }) {
  const [nearest = ""] = /nearest that can be restored .*?(?=\. [\dO]|$)/.exec(message) ?? [];
  return [
    ...[...nearest.matchAll(/\d{4}-\S+Z/g)].map(([time]) => ({ time })),
    ...[...nearest.matchAll(/revision (\d+)/g)].map(([, revision]) => ({ revision: Number(revision) })),
  ];
}

test("every restore target that the status lists or an error suggests resolves, and no time resolves to the wrong revision", async () => {
  const counts = { offered: 0, refused: 0, untimed: 0 };
  const property = fc.property(scenarios, async ({ period, steps, lost }) => {
    const simulation = new ArchiveSimulation(period);
    for (const step of [{ kind: "BackUp" }, ...steps, { kind: "Run", seconds: 4, writes: 0 }])
      simulation[step.kind](step);
    simulation.seal();
    const { from, catalog } = await buildStore(simulation, lost);
    const { archive } = archiveState(catalog, 1);
    const resolve = (target) => resolveTarget(from, [catalog], target);
    const suggestedTargets = new Map();
    counts.untimed += archive.untimed?.length ?? 0;
    expect(archive.recoverableFrom > archive.time).toBe(false);
    if (archive.revision !== undefined) await resolve({ revision: archive.revision });
    for (let ms = START_MS; ms <= simulation.nowMs + 1000; ms += ms % 1000 === 0 ? 800 : 200) {
      const outcome = await resolve({ time: new Date(ms).toISOString() }).catch((error) => error);
      if (outcome instanceof Error) {
        expect([outcome.code, isRecoverable(archive, ms)], outcome.message).toEqual(["TargetNotCovered", false]);
        for (const target of parseSuggestedTargets(outcome)) suggestedTargets.set(JSON.stringify(target), target);
        counts.refused++;
        continue;
      }
      counts.offered += Number(isRecoverable(archive, ms));
      expect(outcome.revision).toBeLessThanOrEqual(simulation.revisionAt(ms));
      expect(outcome.revision).toBeGreaterThanOrEqual(simulation.revisionAt(ms - MAX_MARK_DISTANCE_MS));
    }
    for (const target of suggestedTargets.values()) await resolve(target);
  });
  await fc.assert(property, { numRuns: searchSize(60) });
  expect(Math.min(...Object.values(counts))).toBeGreaterThan(searchSize(5));
}, 600_000);
