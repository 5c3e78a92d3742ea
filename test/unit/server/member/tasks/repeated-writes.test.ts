import { expect, test } from "vitest";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import { Proposals } from "#/server/member/tasks/proposals.ts";
import { FailingCluster, faults } from "#/test/simulation/server/member/failing-cluster.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

test("a write that its client is told to repeat elsewhere is never submitted", async () => {
  let id = 0n;
  const proposals = new Proposals<void>({
    clock: new ManualClock(),
    nextId: () => ++id,
    maxRequestBytes: 100,
    timeoutMs: 1000,
    applyLag: () => 0,
    onQueued: () => undefined,
    onAbandoned: () => undefined,
    timeoutFault: () => "timeout",
  });
  const refusal = new DomainError("no-leader");
  const refused = proposals.propose(() => Uint8Array.of(1), {
    isCancelled: false,
    redirection: { refuse: () => refusal },
  });
  void proposals.propose(() => Uint8Array.of(2));
  proposals.redirect();
  await expect(refused).rejects.toBe(refusal);
  expect(proposals.nextBatch()?.data).toEqual([Uint8Array.of(2)]);
});

test("a write whose effect reaches its member in a snapshot is not repeated in the next term", async () => {
  const cluster = await FailingCluster.started(1, { snapshotCount: 20, snapshotCatchUpEntries: 2 });
  const { leader } = cluster;
  const [member, successor] = [cluster.followers[0]!, cluster.followers[1]!];
  const revisionOf = ({ node }: typeof member) => node!.machine.mvcc.currentRevision;
  cluster.network.isDropped = ({ to }) => to === member.id;
  const write = cluster.put(member);
  for (let i = 0; i < 100; i++) await cluster.finish([cluster.put(leader)]);
  await cluster.runToCompletion(leader.node!.transferLeader(successor.id!));
  await cluster.advance(1000);
  expect(revisionOf(successor)).toBe(102);

  cluster.network.isDropped = () => false;
  await cluster.advanceUntil(() => revisionOf(member) === 102);
  await cluster.finish([cluster.put(successor)]);
  // The member has never applied the entry, so it cannot know the outcome.
  const results = await cluster.finish([write]);
  expect([faults(results).length, revisionOf(successor)]).toEqual([1, 103]);
});
