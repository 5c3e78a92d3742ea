import { expect } from "vitest";
import { Membership } from "#/server/lib/proto/gen/kvorum_membership_pb.js";
import { startAll, type ClusterMember } from "#/test/support/members/cluster.ts";
import { agreedLeader } from "#/test/support/members/leadership.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { readContents, writeSample } from "../sample-data.ts";
import type { SampleKind } from "../sample.ts";
import { socketMembers } from "./socket-members.ts";

/** One voter and one member of a standby. The second member is the voter after an odd number of switchovers. */
export interface Sites {
  readonly members: readonly ClusterMember[];
  switchovers: number;
}

/** The data directories of a primary and its standby after a switchover. */
export function sites(stopMethod: "stop" | "kill"): SampleKind {
  return {
    async write(root) {
      const { members } = await startSwitchedSites(root);
      const contents = await readContents(members[0].client);
      await Promise.all(members.map((member) => member[stopMethod]()));
      return contents;
    },
    async check(root, contents) {
      const members = await socketMembers(root, 2);
      await startAll(members);
      await expectSitesResume({ members, switchovers: 1 }, contents);
    },
  };
}

export async function startSwitchedSites(root: string): Promise<Sites> {
  const members = await socketMembers(root, 2);
  const [first, second] = members;
  first.start(`--initial-cluster=${first.name}=${first.peerUrl}`);
  await first.ready();
  await writeSample(first.client, "first");
  await first.client.call(Membership.method.addStandby, { peerUrls: [second.peerUrl] });
  second.start("--initial-cluster-state=existing");
  await second.ready();
  const started = { members, switchovers: 0 };
  await switchOver(started, ++started.switchovers);
  await first.client.put("switched", "value");
  return started;
}

/**
 * Checks that restarted sites have kept their contents, their roles and the number of the last switchover, and that they
 * replicate writes in both directions.
 */
export async function expectSitesResume(resumed: Sites, contents: unknown): Promise<void> {
  const readAll = () => Promise.all(resumed.members.map(({ client }) => readContents(client)));
  await expectRoles(resumed);
  expect(await readAll()).toEqual([contents, contents]);
  // A repeated number must change nothing.
  await switchOver(resumed, resumed.switchovers);
  for (const standby of resumed.members.toReversed()) {
    await switchOver(resumed, ++resumed.switchovers);
    await standby.client.put(`after-${String(resumed.switchovers)}`, "value");
    const [first, second] = await readAll();
    expect(second).toEqual(first);
  }
}

/** Requests a switchover, and checks that both members then have the roles that `switchovers` implies. */
async function switchOver(running: Sites, number: number): Promise<void> {
  const { client } = running.members[0];
  await waitUntil("the cluster accepts the switchover", () => client.call(Membership.method.switchover, { number }));
  await expectRoles(running);
}

async function expectRoles({ members, switchovers }: Sites): Promise<void> {
  const voter = members[switchovers % 2];
  const roles = Object.fromEntries(members.map((member) => [member.name, member !== voter]));
  for (const { client } of members) {
    const listed = async () => (await client.members()).members.map(({ name, isLearner }) => [name, isLearner]);
    await expect.poll(async () => Object.fromEntries(await listed())).toEqual(roles);
  }
  expect((await agreedLeader(members)).name).toBe(voter.name);
}
