import { expect, test } from "vitest";
import { createPeerRequestHandlers } from "#/server/member/tasks/peer-request-handlers.ts";

const membership = () => ({ members: [], downgrade: { isEnabled: false } });
const later = (action) => () => new Promise(setImmediate).then(action);

test("a peer gets the initial members until the log has added some, and a promotion returns its result", async () => {
  const machine = { membership: membership() };
  const promote = later(() => machine.membership.members.push("promoted"));
  const options = { replica: { machine }, initialMembers: ["initial"], changes: () => ({ promote }) };
  const handlers = createPeerRequestHandlers(options);
  expect([await handlers.members(), await handlers.promote(2n)]).toEqual([["initial"], ["promoted"]]);
});

test("a member reports a downgrade only after it has caught up, on which a switchover relies too", async () => {
  const machine = { membership: membership() };
  const linearizable = later(() => (machine.membership.downgrade.isEnabled = true));
  expect(await createPeerRequestHandlers({ replica: { machine }, linearizable }).downgradeEnabled()).toBe(true);
});

test("a member hashes up to its current revision, and refuses a later one", async () => {
  const hashing = { hashKv: async (revision) => ({ revision, hash: 7, compactRevision: 2 }) };
  const handlers = createPeerRequestHandlers({ replica: { machine: { mvcc: { currentRevision: 9 } } }, hashing });
  expect(await handlers.hashKv(8)).toEqual({ revision: 9, hash: 7, compactRevision: 2, hashRevision: 8 });
  expect(await handlers.hashKv(9)).toMatchObject({ hashRevision: 9 });
  await expect(handlers.hashKv(10)).rejects.toThrow("future-revision");
});
