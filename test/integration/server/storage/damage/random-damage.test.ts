import { execFileSync } from "node:child_process";
import { copyFileSync, readFileSync, renameSync, rmSync, truncateSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import { HAS_LONG_CASES, TEST_SEED } from "#/test/support/harness/test-seed.ts";
import { filesEndingWith, overwrite } from "#/test/support/storage/damaged-files.ts";
import { base64, LoneMember, NO_FLUSH } from "./lone-member.ts";

const RUNS = HAS_LONG_CASES ? 30 : 10;
/** A run first picks one of these kinds of file. One of the tables holds the saved index. */
const FILE_KINDS = [/\.val$/, /\.ldb$/, /\.ldb$/, /\.log$/, /(MANIFEST-\d+|CURRENT)$/, /\.wal$/];

const PAGE_BYTES = 4096;

type Values = Readonly<Record<string, string>>;

/** The data directory of a stopped member, which each run copies. */
interface Original {
  readonly description: string;
  readonly member: LoneMember;
  /** The state in the store, and then the state after each write that only the WAL has. */
  readonly states: readonly Values[];
}

const originals: Original[] = [];

beforeAll(async () => {
  const random = seededRandom(TEST_SEED);
  originals.push(await makeOriginal(random, { keepsWal: true, savesIndex: false, isKilled: false }));
  originals.push(await makeOriginal(random, { keepsWal: false, savesIndex: true, isKilled: true }));
  if (HAS_LONG_CASES)
    originals.push(await makeOriginal(random, { keepsWal: false, savesIndex: false, isKilled: true }));
});

afterAll(() => Promise.all(originals.map(({ member }) => member.cluster.destroy())));

test.for(Array.from({ length: RUNS }, (_, run) => run))(
  `a member serves no wrong bytes after random damage, and the advice in its error works (seed ${TEST_SEED}, run %i)`,
  async (run, { onTestFinished, annotate }) => {
    const random = seededRandom(TEST_SEED * 100_003 + run);
    const original = pick(random, originals);
    const member = await LoneMember.create();
    onTestFinished(() => member.cluster.destroy());
    execFileSync("cp", ["-R", "--sparse=always", original.member.server.dataDir, member.server.dataDir]);
    const { file, how } = damageRandomFile(random, member.server.dataDir);
    const context = `${original.description}: ${how} ${basename(file)}`;
    // Damage at the end of the WAL looks like a torn write, and a restore from the store leaves the WAL out.
    const allowed = file.endsWith(".wal") ? original.states : original.states.slice(-1);
    const served = await member
      .start()
      .then(() => member.readAll())
      .catch(() => undefined);
    if (served) {
      expect(allowed, context).toContainEqual(served);
      return void (await annotate(`${context}: served`));
    }
    const report = await damageReport(member);
    const advice = /"etcdutl snapshot restore DATA-DIR (--salvage|--skip-hash-check) --data-dir NEW"/.exec(report);
    expect(advice, `${context}: ${report}`).not.toBeNull();
    const flag = must(advice?.[1]);
    const { isRestored, dropped, stderr } = await member.restore(flag);
    await annotate(`${context}: restore ${flag} ${isRestored ? `drops ${dropped.length}` : stderr}`);
    if (!isRestored) return expect(stderr, context).toContain("nothing can be salvaged");
    const restored = await (await member.start()).readAll();
    if (flag !== "--salvage") return expect(allowed, context).toContainEqual(restored);
    const current = must(original.states.at(-1));
    expect(current, context).toMatchObject(restored);
    const listed = dropped.filter((line) => !line.includes("an old value"));
    const unlisted = Object.keys(current).filter(
      (key) => !(key in restored) && !listed.some((line) => line.startsWith(`dropped "${key}"`)),
    );
    if (unlisted.length > 0) expect(dropped.join("\n"), `${context}: ${unlisted.join()}`).toContain("dropped unknown");
  },
);

/** Returns the error of a member that has refused to start, or the advice of a running one, which it then stops. */
async function damageReport(member: LoneMember): Promise<string> {
  const { server } = member;
  await member.restartIfAborted();
  if (!server.isRunning) return member.error;
  await server.logged("found damaged data");
  await server.stop();
  return JSON.parse(must(server.lineWith("found damaged data"))).advice;
}

async function makeOriginal(
  random: Random,
  shape: Readonly<Record<"keepsWal" | "savesIndex" | "isKilled", boolean>>,
): Promise<Original> {
  const member = await (await LoneMember.create()).start();
  const values: Record<string, string> = {};
  const write = async (count: number): Promise<readonly Values[]> => {
    const states = [];
    for (let written = 0; written < count; written++) {
      await writeRandomKey(random, member, values);
      states.push({ ...values });
    }
    return states;
  };
  await write(100);
  await member.call("kv/compaction", { revision: 40, physical: true });
  await write(100);
  await member.server.stop();
  if (!shape.keepsWal) await member.forgetWal();
  if (shape.savesIndex) await member.saveIndex();
  await member.start();
  await write(60);
  await member.server.stop();
  await member.start();
  const states = (await write(40)).slice(-1);
  await member.server.stop();
  if (shape.isKilled) {
    await member.start(NO_FLUSH);
    states.push(...(await write(10)));
    await member.server.kill();
  }
  return { description: JSON.stringify(shape), member, states };
}

/** Deletes a key, puts it, or puts it if another key has its value. */
async function writeRandomKey(random: Random, member: LoneMember, values: Record<string, string>): Promise<void> {
  const [key, other] = [`key-${random.below(60)}`, `key-${random.below(60)}`];
  const value = `${random.below(1e9)}`.padEnd(pick(random, [60, 1200, 1200, 4000]), "-");
  const kind = random.below(8);
  if (kind === 0) {
    delete values[key];
    return member.call("kv/deleterange", { key: base64(key) });
  }
  const compared = kind === 1 ? values[other] : undefined;
  const compare = compared === undefined ? [] : [{ key: base64(other), target: "VALUE", value: base64(compared) }];
  values[key] = value;
  return member.call("kv/txn", { compare, success: [{ request_put: { key: base64(key), value: base64(value) } }] });
}

function damageRandomFile(random: Random, dataDir: string): { readonly file: string; readonly how: string } {
  const kind = pick(random, FILE_KINDS);
  const files = filesEndingWith(join(dataDir, "member"), "").filter(
    (path) => kind.test(path) && !path.includes("/lock/"),
  );
  const file = pick(random, files);
  const bytes = readFileSync(file).subarray(0, 4 * 1024 * 1024);
  // Most of a WAL segment is unused.
  const offset = random.below(Math.max(1, bytes.findLastIndex((byte) => byte !== 0) + 1));
  const length = Math.min(512, bytes.length - offset);
  const page = offset - (offset % PAGE_BYTES);
  const how = pick(random, ["flip", "flip", "zero", "zero a page", "scramble", "truncate", "delete", "swap"]);
  if (how === "flip") overwrite(file, offset, Uint8Array.of((bytes[offset] ?? 0) ^ (1 << random.below(8))));
  else if (how === "zero") overwrite(file, offset, new Uint8Array(length));
  else if (how === "zero a page") overwrite(file, page, new Uint8Array(Math.min(PAGE_BYTES, bytes.length - page)));
  else if (how === "swap") swapWithSibling(random, file, files);
  else if (how === "scramble")
    overwrite(
      file,
      offset,
      Uint8Array.from({ length }, () => random.below(256)),
    );
  else if (how === "truncate") truncateSync(file, offset);
  else rmSync(file);
  return { file, how: `${how} at ${offset} of ${bytes.length} in` };
}

/** Exchanges a file with another of its kind, or with other data in its folder. A sole WAL segment becomes a table's copy. */
function swapWithSibling(random: Random, file: string, sameKind: readonly string[]): void {
  const siblings = (files: readonly string[]) =>
    files.filter((path) => path !== file && dirname(path) === dirname(file));
  const data = filesEndingWith(dirname(file), "").filter((path) => FILE_KINDS.some((kind) => kind.test(path)));
  const others = siblings(siblings(sameKind).length > 0 ? sameKind : data);
  if (others.length === 0) return copyFileSync(pick(random, filesEndingWith(dirname(dirname(file)), ".ldb")), file);
  const other = pick(random, others);
  renameSync(file, `${file}.swapped`);
  renameSync(other, file);
  renameSync(`${file}.swapped`, other);
}

function pick<T>(random: Random, choices: readonly T[]): T {
  return must(choices[random.below(choices.length)]);
}
