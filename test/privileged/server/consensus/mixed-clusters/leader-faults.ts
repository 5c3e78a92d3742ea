import type { RoutedNetwork } from "#/test/support/faults/routed-network.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { agreedLeader, makeLeader } from "#/test/support/members/leadership.ts";
import type { SingleAttemptWrites } from "./single-attempt-writes.ts";

/** A cluster under load, at the start of a fault. */
export interface Scene {
  readonly network: RoutedNetwork;
  readonly leader: ClusterMember;
  readonly followers: readonly ClusterMember[];
  readonly writes: SingleAttemptWrites;
}

/**
 * The ways in which a leader loses its leadership. A paused or cut-off leader returns only after the others have moved
 * on, so that it receives the proposals that were sent to it in its old term.
 */
export const LEADER_FAULTS: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  "transfers leadership": async ({ leader, followers, writes }) => {
    for (const target of followers.flatMap((follower) => [follower, leader])) {
      await makeLeader([leader, ...followers], target);
      await writes.progress();
    }
  },
  "is killed": async (scene) => {
    await scene.leader.kill();
    await restartAfterElection(scene);
  },
  "is paused": async (scene) => {
    scene.leader.signal("SIGSTOP");
    await followersMoveOn(scene);
    scene.leader.signal("SIGCONT");
  },
  "is cut off": async (scene) => {
    const peers = scene.followers.map(({ name }) => name);
    await scene.network.cut(scene.leader.name, peers);
    await followersMoveOn(scene);
    await scene.network.reconnect();
  },
  "stops gracefully": async (scene) => {
    const { leader } = scene;
    await leader.stop();
    // After its shutdown, etcd raises the signal again.
    if (leader.exit !== 0 && leader.exit !== "SIGTERM") throw new Error(`${leader.name} exited with ${leader.exit}`);
    await restartAfterElection(scene);
  },
};

async function followersMoveOn({ followers, writes }: Scene): Promise<void> {
  await agreedLeader(followers);
  await writes.progress(followers);
}

async function restartAfterElection(scene: Scene): Promise<void> {
  await followersMoveOn(scene);
  scene.leader.start();
  await scene.leader.ready();
}
