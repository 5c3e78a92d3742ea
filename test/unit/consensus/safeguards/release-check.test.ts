import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { ReleaseCheck } from "../../../../server/consensus/safeguards/release-check.ts";

const PEER = 2n;

/** Creates a leader to which a new process of a peer has connected. */
function setUp({ mayBeEmpty = true, hasStandby = true, isLeader = true, match = 0, isEtcd = false } = {}) {
  const hasStandbySupport = vi.fn(() => Promise.resolve(true));
  const logger = { error: vi.fn() };
  const check = new ReleaseCheck({
    raft: { status: () => ({ progress: new Map(isLeader ? [[PEER, { match }]] : []) }) },
    client: { needsStandbySupport: () => hasStandby, hasStandbySupport },
    isEtcd: () => isEtcd,
    logger,
  });
  check.onPeerProcess(PEER, mayBeEmpty);
  const isIgnoredAfterTick = async () => {
    check.tick();
    await nextIteration();
    return check.shouldDrop(PEER);
  };
  return { check, hasStandbySupport, logger, isIgnoredAfterTick };
}

test.each([
  [{}, true],
  [{ mayBeEmpty: false }, false],
  [{ hasStandby: false }, false],
  [{ match: 5 }, false],
  [{ match: 5, isEtcd: true }, true],
  [{ isLeader: false, isEtcd: true }, false],
])("with %o, a process that has not shown its release is ignored: %s", (circumstances, isIgnored) => {
  expect(setUp(circumstances).check.shouldDrop(PEER)).toBe(isIgnored);
});

test("a peer that does not report its release stays ignored, and is asked again", async () => {
  const { hasStandbySupport, logger, isIgnoredAfterTick } = setUp();
  hasStandbySupport.mockRejectedValueOnce(new Error("no response"));
  expect([await isIgnoredAfterTick(), await isIgnoredAfterTick()]).toEqual([true, false]);
  expect(logger.error).not.toHaveBeenCalled();
});

test("a release without standbys is asked and logged once, and ignored until another process replaces it", async () => {
  const { check, hasStandbySupport, logger, isIgnoredAfterTick } = setUp();
  hasStandbySupport.mockResolvedValueOnce(false);
  check.tick();
  expect([await isIgnoredAfterTick(), await isIgnoredAfterTick()]).toEqual([true, true]);
  expect(logger.error.mock.calls).toEqual([[expect.stringContaining("ignoring a member"), { "remote-peer-id": "2" }]]);
  check.onPeerProcess(PEER, false);
  expect(check.shouldDrop(PEER)).toBe(false);
});

test("the release of an earlier process does not admit the next one", async () => {
  const { check } = setUp();
  check.tick();
  check.onPeerProcess(PEER, true);
  await nextIteration();
  expect(check.shouldDrop(PEER)).toBe(true);
});

test("a cluster without a standby asks no peer for its release", async () => {
  const { hasStandbySupport, isIgnoredAfterTick } = setUp({ hasStandby: false });
  await isIgnoredAfterTick();
  expect(hasStandbySupport).not.toHaveBeenCalled();
});
